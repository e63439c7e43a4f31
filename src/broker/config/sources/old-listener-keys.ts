/**
 * Translates `host.name`, `port`, `advertised.host.name` and `advertised.port` to listeners, as Kafka 2.8 did. Kafka
 * removed them in 3.0, but old images still set them.
 */
const DEFAULT_PORT = '9092';

/**
 * Replaces the legacy keys with `listeners` and `advertised.listeners`, unless those are in `given`. Returns the
 * settings that the user should use instead.
 */
export function replaceOldListenerKeys(entries: Map<string, string>, given: ReadonlyMap<string, string>): string[] {
  const take = (key: string): string | undefined => {
    const value = entries.get(key);
    entries.delete(key);
    return value === '' ? undefined : value;
  };
  const [host, port] = [take('host.name'), take('port')];
  const [advertisedHost, advertisedPort] = [take('advertised.host.name'), take('advertised.port')];
  const replaced: string[] = [];
  const put = (key: string, endpointHost: string, endpointPort: string): void => {
    if (entries.has(key) || given.has(key)) return;
    entries.set(key, `PLAINTEXT://${endpointHost}:${endpointPort}`);
    replaced.push(`${key}=${entries.get(key)}`);
  };
  if ((host ?? port ?? advertisedHost ?? advertisedPort) === undefined) return replaced;
  put('listeners', host ?? '', port ?? DEFAULT_PORT);
  if ((advertisedHost ?? advertisedPort) !== undefined) {
    put('advertised.listeners', advertisedHost ?? host ?? '', advertisedPort ?? port ?? DEFAULT_PORT);
  }
  return replaced;
}
