/** A forward proxy that leads only to ports on the loopback address. */
import { once } from 'node:events';
import { createServer, request as forward, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { onTestFinished, vi } from 'vitest';

const HOST = '127.0.0.1';

/**
 * Starts a proxy, and makes `variable` the only proxy variable until the test ends.
 * @param tunnels what the proxy does when it is asked for a tunnel
 * @returns the methods of the requests that the proxy has received
 */
export async function startProxy(
  variable: string,
  tunnels: 'opens' | 'refuses' | 'hangs' | 'leads nowhere' = 'opens',
  secure?: { readonly host: string; readonly cert: string; readonly key: string },
): Promise<{ readonly methods: readonly string[] }> {
  const methods: string[] = [];
  const server: Server = secure === undefined ? createServer() : createSecureServer(secure);
  server.on('request', (request, response) => {
    const { method = '', url = '', headers } = request;
    methods.push(method);
    const { port, pathname: path } = new URL(url);
    const outgoing = forward({ host: HOST, port, path, method, headers, agent: false }, (incoming) => {
      incoming.pipe(response.writeHead(incoming.statusCode!, incoming.headers));
    });
    request.pipe(outgoing);
  });
  server.on('connect', ({ url }, client) => {
    methods.push('CONNECT');
    client.on('error', () => {}).on('end', () => client.end());
    if (tunnels === 'refuses') client.end('HTTP/1.1 407 No\r\n\r\n');
    else if (tunnels !== 'hangs') client.write('HTTP/1.1 200 OK\r\n\r\n');
    if (tunnels !== 'opens') return void client.resume();
    pipeline(client, connect(Number(url!.split(':').at(-1)), HOST), client, () => {});
  });
  await once(server.listen(0, HOST), 'listening');

  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv(
    variable,
    `${secure ? `https://${secure.host}` : `http://${HOST}`}:${(server.address() as AddressInfo).port}`,
  );
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close();
  });
  return { methods };
}
