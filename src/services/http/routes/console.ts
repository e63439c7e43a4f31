/** Serves the web console on the HTTP listener. `scripts/build/console.mjs` builds its files. */
import { createHash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { readPackageFile } from '../../../common/platform/files/package-file.ts';
import type { HttpContext } from '../context.ts';

const DIRECTORY = 'dist/console';
const FILE_NAME = '^[a-zA-Z0-9-]+\\.(js|css|svg|txt)$';
const TYPES: Readonly<Record<string, string>> = {
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  txt: 'text/plain; charset=utf-8',
};
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/**
 * Registers the web console's routes. Its files are read from disk on each request; the browser caches them, so the
 * server does not need to.
 */
export function consoleRoutes(app: FastifyInstance, { config: { httpConsole } }: HttpContext): void {
  if (httpConsole === 'off') return;

  app.get('/', { exposeHeadRoute: true, schema: { hide: true } }, async (request, reply) => {
    const html = await readPage(httpConsole);
    const etag = `"${createHash('sha256').update(html).digest('base64url').slice(0, 16)}"`;
    reply.headers({
      'content-security-policy': POLICY,
      'referrer-policy': 'no-referrer',
      'cache-control': 'no-cache',
      etag,
    });
    if (request.headers['if-none-match'] === etag) return reply.status(304).send();
    return safely(reply).type('text/html; charset=utf-8').send(html);
  });

  app.get<{ Params: { readonly file: string } }>(
    '/console/:file',
    {
      schema: {
        hide: true,
        params: { type: 'object', properties: { file: { type: 'string', pattern: FILE_NAME } } },
      },
    },
    async (request, reply) => {
      const { file } = request.params;
      const accepted = request.headers['accept-encoding'] ?? '';
      const content = await readPackageFile(`${DIRECTORY}/${file}.gz`);
      if (content === undefined) throw missing(`the console has no file ${file}; reload the page`);
      const isPlain = !/\bgzip\b/.test(accepted);
      if (!isPlain) reply.header('content-encoding', 'gzip');
      return safely(reply)
        .type(TYPES[file.slice(file.lastIndexOf('.') + 1)]!)
        .headers({ vary: 'accept-encoding', 'cache-control': 'private, max-age=31536000, immutable' })
        .send(isPlain ? gunzipSync(content) : content);
    },
  );
}

/**
 * Reads the console's HTML page.
 * @param mode the console mode, which is embedded in the HTML for the front end to read
 */
async function readPage(mode: string): Promise<string> {
  const template = await readPackageFile(`${DIRECTORY}/index.html`);
  if (template === undefined) throw missing('the console is not installed; see /docs for the HTTP API');
  return template.toString().replace('data-mode="full"', `data-mode="${mode}"`);
}

function safely(reply: FastifyReply): FastifyReply {
  return reply.header('x-content-type-options', 'nosniff');
}

function missing(sentence: string): KafkaError {
  return new KafkaError('RESOURCE_NOT_FOUND', sentence);
}
