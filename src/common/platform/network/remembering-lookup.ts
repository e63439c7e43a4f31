import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { Clock } from '../clock.ts';

const WAIT_MS = 1_000;
const MAX_HOSTS = 1_000;

/**
 * Wraps `dns.lookup` so that it returns a host's previous addresses if it takes longer than a second. Node resolves
 * names in its thread pool, which a stalled disk can fill, and the node must then still reach the controllers.
 */
export function rememberingLookup(lookup: LookupFunction, clock: Clock): LookupFunction {
  const results = new Map<string, readonly [address: string | LookupAddress[], family: number | undefined]>();

  return (host, options, callback) => {
    const key = `${host} ${options.family} ${options.all}`;
    const previous = results.get(key);
    let isLate = false;
    const timer =
      previous &&
      clock.after(WAIT_MS, () => {
        isLate = true;
        callback(null, ...previous);
      });

    lookup(host, options, (error, address, family) => {
      timer?.cancel();
      results.delete(key);
      if (error === null) results.set(key, [address, family]);
      if (results.size > MAX_HOSTS) results.delete(results.keys().next().value!);
      if (!isLate) callback(error, address, family);
    });
  };
}
