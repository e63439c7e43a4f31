/** Whether a host name or address is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|(::ffff:127(\.\d+){3})|::1)$/i.test(host);
}

/** Formats `host:port`, with brackets for IPv6. An empty host means all addresses. */
export function hostAndPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** Formats an endpoint as a URL, such as `http://127.0.0.1:8082`. */
export function urlOf({
  scheme,
  host,
  port,
}: {
  readonly scheme: string;
  readonly host: string;
  readonly port: number;
}): string {
  return `${scheme}://${hostAndPort(host, port)}`;
}
