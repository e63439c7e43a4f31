import type { FastifyRequest } from 'fastify';

/**
 * The URL at which the client reaches this server, possibly through reverse proxies. Any client can set these headers,
 * so use it only for links in the response to that client.
 */
export function baseUrl({ headers, protocol, host }: FastifyRequest): string {
  const forwarded = (name: string) => `${headers[`x-forwarded-${name}`] ?? ''}`.split(',')[0]!.trim();
  const prefix = forwarded('prefix').split('/').filter(Boolean);
  return [`${forwarded('proto') || protocol}://${forwarded('host') || host}`, ...prefix].join('/');
}
