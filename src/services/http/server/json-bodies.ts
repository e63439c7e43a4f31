/**
 * Parses JSON bodies, including those sent as `application/x-www-form-urlencoded` (the `curl -d` default). Cross-origin
 * pages can send that content type without a preflight, so `Origins` rejects their requests.
 */

import { errorCodes, type FastifyBodyParser, type FastifyInstance, type FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Slices, TimeBudget } from '../../../common/async/time-budget.ts';
import type { IsKept } from '../../records/json/json-text.ts';
import { isJsonValue } from '../../records/json/json-values.ts';
import { bodyText, InvalidJsonRequest, parseInSlices } from '../../records/json/request-json.ts';
import { type Problem, problem } from '../problem.ts';

/** Fastify's error codes for unreadable bodies. */
const BODY_ERRORS: Readonly<Record<string, string>> = {
  FST_ERR_CTP_INVALID_JSON_BODY: 'the body is not JSON',
  FST_ERR_CTP_INVALID_MEDIA_TYPE: 'the Content-Type must be application/json',
};

export function registerJsonParser(app: FastifyInstance, timeBudget: TimeBudget): void {
  // Remove Fastify's default parsers, because they accept plain text and reject an empty body that has a JSON content
  // type.
  app.removeContentTypeParser(['application/json', 'text/plain']);
  const types = ['application/json', 'application/x-www-form-urlencoded'];
  app.addContentTypeParser(types, { parseAs: 'buffer' }, jsonParser(timeBudget, isJsonValue));
}

/**
 * Creates a JSON body parser. It rejects invalid UTF-8, which Fastify's own parser would replace with U+FFFD. An empty
 * body is parsed as undefined.
 */
export function jsonParser(timeBudget: TimeBudget, isKept?: IsKept): FastifyBodyParser<Buffer> {
  return (request, bytes, done) => {
    parseBody(bytes, isKept, slicesOf(request, timeBudget)).then(
      (body) => done(null, body),
      (failure: Error) =>
        done(failure instanceof SyntaxError ? new errorCodes.FST_ERR_CTP_INVALID_JSON_BODY() : failure),
    );
  };
}

/**
 * Returns a `Slices` object that aborts the work if the connection closes. The work must stop then, because the
 * request's memory no longer counts towards any limit.
 */
export function slicesOf({ socket }: FastifyRequest, timeBudget: TimeBudget): Slices {
  return timeBudget.slices(() => {
    if (socket.destroyed) throw new KafkaError('NETWORK_EXCEPTION', 'the client has disconnected');
  });
}

async function parseBody(bytes: Buffer, isKept: IsKept | undefined, slices: Slices): Promise<unknown> {
  if (bytes.length === 0) return undefined;
  const text = bodyText(bytes);
  const body = await parseInSlices(text, isKept, slices);
  if (/proto|\\u00/.test(text) && hasPrototype(body)) {
    throw new InvalidJsonRequest('the body contains a forbidden property: __proto__ or constructor.prototype');
  }
  return body;
}

/**
 * Detects prototype poisoning. Unlike Fastify's check, it allows `__proto__` in record values, which are kept as text.
 */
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
 * If the body could not be parsed, returns a problem response with an example curl command. Otherwise returns
 * undefined.
 */
export function problemOfBody(failure: unknown, request: FastifyRequest): Problem | undefined {
  if (!(failure instanceof Error && 'code' in failure && 'statusCode' in failure)) return undefined;
  const why = BODY_ERRORS[String(failure.code)];
  if (why === undefined) return undefined;
  const { url, schema } = request.routeOptions;
  const example = exampleOf(schema?.body);
  const hint = example === undefined ? '' : `; try: curl ${request.host}${url} --json '${JSON.stringify(example)}'`;
  return problem(new KafkaError('INVALID_REQUEST', `${why}${hint}`), Number(failure.statusCode));
}

function exampleOf(schema: unknown): unknown {
  if (typeof schema !== 'object' || schema === null || !('examples' in schema)) return undefined;
  return Array.isArray(schema.examples) ? schema.examples[0] : undefined;
}
