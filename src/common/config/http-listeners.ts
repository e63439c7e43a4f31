/** One entry of `http.listeners`, such as `https://host:port`. */
import { ConfigError } from './config-error.ts';

export interface HttpEndpoint {
  readonly scheme: 'http' | 'https';
  /** A hostname or IP address; IPv6 without brackets. `0.0.0.0` and `::` bind to all interfaces. */
  readonly host: string;
  /** The port, or 0 to pick a free one. */
  readonly port: number;
}

const ENDPOINT = /^(https?):\/\/(?:\[([0-9a-fA-F:.%]+)\]|([0-9a-zA-Z\-._]+)):([0-9]{1,5})\/?$/;

/** Parses the entries of `http.listeners`. Throws `ConfigError` if an entry is invalid or duplicated. */
export function parseHttpListeners(entries: readonly string[], key = 'http.listeners'): HttpEndpoint[] {
  const endpoints = entries.map((entry): HttpEndpoint => {
    const match = ENDPOINT.exec(entry);
    const port = Number(match?.[4]);
    if (match === null || port > 65_535) {
      throw new ConfigError(`${key}: ${entry} is invalid; use http://host:port or https://host:port.`);
    }
    return { scheme: match[1] === 'https' ? 'https' : 'http', host: (match[2] ?? match[3])!, port };
  });
  const duplicated = endpoints.find(({ host, port }, index) =>
    endpoints.slice(0, index).some((other) => port !== 0 && other.host === host && other.port === port),
  );
  if (duplicated !== undefined) {
    throw new ConfigError(
      `${key}: ${duplicated.host}:${duplicated.port} is listed twice; each listener needs its own port.`,
    );
  }
  return endpoints;
}
