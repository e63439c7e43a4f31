/**
 * Parses JSON bodies. `curl -d` sends JSON with the type of forms (`application/x-www-form-urlencoded`), which is
 * accepted as well. Web pages of other origins can send that type without a preflight request; `Origins` refuses them.
 */

import { isUtf8 } from 'node:buffer';
import { errorCodes, type FastifyBodyParser, type FastifyInstance, type FastifyRequest } from 'fastify';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Scheduler, Slices } from '../../common/async/scheduler.ts';
import type { IsKept } from './json-text.ts';
import { isJsonValue } from './json-values.ts';
import { type Problem, problem } from './problem.ts';
import { InvalidJsonRequest, parseInSlices } from './request-json.ts';

/** Fastify's error codes for unreadable bodies. */
const WHY_UNREAD: Readonly<Record<string, string>> = {
  FST_ERR_CTP_INVALID_JSON_BODY: 'the body is not JSON',
  FST_ERR_CTP_INVALID_MEDIA_TYPE: 'the body is not sent as JSON',
};

export function acceptJsonOfCurl(app: FastifyInstance, scheduler: Scheduler): void {
  // Fastify's own parsers accept text as a body, and refuse an empty body that a client declares as JSON.
  app.removeContentTypeParser(['application/json', 'text/plain']);
  const types = ['application/json', 'application/x-www-form-urlencoded'];
  app.addContentTypeParser(types, { parseAs: 'buffer' }, jsonParser(scheduler, isJsonValue));
}

/**
 * Refuses invalid UTF-8, which Fastify's parser replaces by U+FFFD. An empty body is undefined.
 */
export function jsonParser(scheduler: Scheduler, isKept?: IsKept): FastifyBodyParser<Buffer> {
  return (request, bytes, done) => {
    parseBody(bytes, isKept, slicesOf(request, scheduler)).then(
      (body) => done(null, body),
      (failure: Error) =>
        done(failure instanceof SyntaxError ? new errorCodes.FST_ERR_CTP_INVALID_JSON_BODY() : failure),
    );
  };
}

/** Slices that end with the connection, because the request's memory is no longer counted then. */
export function slicesOf({ socket }: FastifyRequest, scheduler: Scheduler): Slices {
  return scheduler.slices(() => {
    if (socket.destroyed) throw new KafkaError('NETWORK_EXCEPTION', 'the client has disconnected');
  });
}

async function parseBody(bytes: Buffer, isKept: IsKept | undefined, slices: Slices): Promise<unknown> {
  if (bytes.length === 0) return undefined;
  if (!isUtf8(bytes)) throw new InvalidJsonRequest('the body is not UTF-8');
  // Some Windows tools write a byte order mark.
  const text = bytes.toString().replace(/^\uFEFF/, '');
  const body = await parseInSlices(text, isKept, slices);
  if (/proto|\\u00/.test(text) && hasPrototype(body)) {
    throw new InvalidJsonRequest('the body has a property __proto__ or constructor.prototype');
  }
  return body;
}

/** Fastify's check for prototype poisoning would also refuse these properties within a value, where they are only text. */
function hasPrototype(body: unknown): boolean {
  const open = [body];
  for (const node of open) {
    if (typeof node !== 'object' || node === null) continue;
    if (Object.hasOwn(node, '__proto__')) return true;
    if (Object.hasOwn(node, 'constructor') && Object.hasOwn(node.constructor ?? {}, 'prototype')) return true;
    for (const child of Object.values(node)) if (typeof child === 'object') open.push(child);
  }
  return false;
}

/**
 * If a body could not be read, returns a problem that contains a working curl command. Undefined for other failures.
 */
export function problemOfBody(failure: unknown, request: FastifyRequest): Problem | undefined {
  if (!(failure instanceof Error && 'code' in failure && 'statusCode' in failure)) return undefined;
  const why = WHY_UNREAD[String(failure.code)];
  if (why === undefined) return undefined;
  const { url, schema } = request.routeOptions;
  const example = exampleOf(schema?.body);
  const hint = example === undefined ? '' : `; write: curl ${request.host}${url} --json '${JSON.stringify(example)}'`;
  return problem(new KafkaError('INVALID_REQUEST', `${why}${hint}`), Number(failure.statusCode));
}

function exampleOf(schema: unknown): unknown {
  if (typeof schema !== 'object' || schema === null || !('examples' in schema)) return undefined;
  return Array.isArray(schema.examples) ? schema.examples[0] : undefined;
}
