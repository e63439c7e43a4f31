/** Parses listener lists (`NAME://host:port,…`) and the listener security protocol map. */
import { ConfigError } from './config-error.ts';

/** The listener name of the requests that a node sends to itself. */
export const OWN_LISTENER = '';

export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number];

export interface Endpoint {
  /** The listener name, in upper case as in Kafka. */
  readonly name: string;
  /** The host name or IP address, without brackets for IPv6. In `listeners`, an empty host binds to all interfaces. */
  readonly host: string;
  /**
   * The port, or 0 to pick a free one. In an advertised listener, 0 stands for the port that the listener is bound to.
   */
  readonly port: number;
}

const ENDPOINT = /^(.*):\/\/\[?([0-9a-zA-Z\-%._:]*)\]?:(-?[0-9]+)$/;

/** Throws `ConfigError` for invalid entries, ports out of range and duplicate names. */
export function parseEndpoints(key: string, entries: readonly string[]): Endpoint[] {
  const endpoints = entries.map((entry) => {
    const match = ENDPOINT.exec(entry);
    if (match === null || match[1] === '') {
      throw new ConfigError(
        `${key}=${entries.join(',')}: ${entry} is not a valid listener; expected NAME://host:port.`,
      );
    }
    const port = Number(match[3]);
    if (port < 0 || port > 65_535) {
      throw new ConfigError(
        `${key}=${entries.join(',')}: ${entry} has an invalid port; the valid range is 0 (any) to 65535.`,
      );
    }
    return { name: match[1]!.toUpperCase(), host: match[2]!, port };
  });
  const duplicated = firstDuplicate(endpoints.map(({ name }) => name));
  if (duplicated !== undefined) {
    throw new ConfigError(
      `${key}=${entries.join(',')}: ${duplicated} is listed twice; each listener needs a unique name.`,
    );
  }
  return endpoints;
}

/** Two listeners may share a port only if one has an IPv4 address and the other an IPv6 address. */
export function checkDistinctPorts(key: string, endpoints: readonly Endpoint[]): void {
  for (const [index, endpoint] of endpoints.entries()) {
    const conflicting = endpoints
      .slice(0, index)
      .find((other) => other.port === endpoint.port && !areTwoFamilies(other, endpoint));
    if (endpoint.port !== 0 && conflicting !== undefined) {
      throw new ConfigError(
        `${key}: the listeners ${conflicting.name} and ${endpoint.name} both use port ${endpoint.port}; each needs its own, ` +
          'unless one is on an IPv4 address and the other on an IPv6 address.',
      );
    }
  }
}

function areTwoFamilies(a: Endpoint, b: Endpoint): boolean {
  const families = [a.host, b.host].map((host) => (host.includes(':') ? 6 : /^[\d.]+$/.test(host) ? 4 : 0));
  return families.includes(4) && families.includes(6);
}

/** Parses a list of the form `NAME:PROTOCOL,…`. Throws `ConfigError` if an entry is invalid. */
export function parseProtocolMap(key: string, text: string): Map<string, SecurityProtocol> {
  const map = new Map<string, SecurityProtocol>();
  for (const entry of text.split(',').map((part) => part.trim())) {
    if (entry === '') continue;
    const at = entry.lastIndexOf(':');
    const name = entry.slice(0, at).trim().toUpperCase();
    const protocol = SECURITY_PROTOCOLS.find(
      (known) =>
        known ===
        entry
          .slice(at + 1)
          .trim()
          .toUpperCase(),
    );
    if (at < 1 || protocol === undefined) {
      throw new ConfigError(
        `${key}: ${entry} is invalid; expected NAME:PROTOCOL, where PROTOCOL is one of ${SECURITY_PROTOCOLS.join(', ')}.`,
      );
    }
    map.set(name, protocol);
  }
  return map;
}

function firstDuplicate(names: readonly string[]): string | undefined {
  return names.find((name, index) => names.indexOf(name) < index);
}
