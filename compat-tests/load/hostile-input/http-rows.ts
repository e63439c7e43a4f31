/**
 * Defines the attacks on each HTTP route of a running broker. The attacks are derived from valid requests in the fuzz
 * corpus and the OpenAPI document.
 */

import { request as httpRequest } from 'node:http';
import { WebSocket } from 'ws';
import { JSON_SHAPES, longName, PATTERNS, SCHEMAS } from '../../../test/fuzz/corpus/hostile.ts';
import { SOCKETS } from '../../../test/fuzz/corpus/http.ts';
import {
  API_PATHS,
  type JsonSchema,
  matches,
  nameOf,
  type Operation,
  operationOf,
  pathOf,
  type Route,
  routesOf,
  V2_TYPE,
  validRequests,
} from '../../../test/fuzz/corpus/routes.ts';
import { jsonVariants } from '../../../test/fuzz/variants.ts';
import { fetchJson } from '../../harness/http.ts';
import { until } from '../../harness/wait.ts';
import { type Attack, type Code, type Row, times } from './row.ts';
import { password, startTarget, users } from './target.ts';

/**
 * Request sizes are chosen so that bodies stay just below `http.request.max.bytes` and arrays do not exceed
 * `http.produce.max.records`.
 */
const sizes = { longNames: 240, requests: 5, entries: 10_000, jsonBytes: 4_000_000 };
/** Node limits request headers to 16 KiB, and the router limits each path parameter to 512 characters. */
const queryLength = 15_000;
const parameterLength = 500;
const responseTimeoutMs = 60_000;
/**
 * The client-side timeout for transactions, which can wait a minute for a missing topic and commit offsets one at a
 * time.
 */
const transactionWaitMs = 2000;
const registryPath = /^\/(subjects|schemas|compatibility|config|mode|contexts|v1)\b/;
const registryQuery = ['subject', 'subjectPrefix', 'format'];

type Request = [path: string, body?: string | undefined, headers?: Record<string, string>];
type Call = (user: string, method: string, ...request: Request) => Promise<Code>;

/** Starts a broker, to learn its routes. */
export async function httpRows(): Promise<Row[]> {
  const { routes, openApi } = await discover();
  return routes.map((route) => ({
    name: nameOf(route),
    async *attacks(target) {
      const { name } = await target.newScene();
      const named = (text: string) => text.replaceAll('NAME', name).replace('CLUSTER', target.clusterId!);
      const call: Call = (user, method, path, body, headers) =>
        send(target.url, user, method, named(path), body && named(body), { 'content-type': route.type, ...headers });
      const operation = operationOf(route, openApi);
      await prepare(route, call);
      const socket = SOCKETS.find(({ path }) => matches(route, path));
      if (route.url.endsWith('/ws')) yield* socketAttacks(route, socket!, target.url, named);
      else yield* attacksOf(route, operation, call);
    },
  }));
}

async function discover() {
  const target = await startTarget({ nodeArgs: ['--import', new URL('route-watch.mjs', import.meta.url).href] });
  try {
    const routes: Route[] = [];
    let seen = 0;
    for (const [first, last] of API_PATHS) {
      await send(target.url, users[1], 'GET', first);
      await until(`the route ${last}`, () => target.log().includes(`route GET ${last}\n`));
      const lines = [...target.log().matchAll(/^route (\S+) (\S+)$/gm)];
      for (const [, method = '', url = ''] of lines.slice(seen)) routes.push(...routesOf(method, url, first));
      seen = lines.length;
    }
    const openApi = await fetchJson<{ paths: Record<string, Record<string, Operation>> }>(
      `${target.url}/openapi.json`,
      { headers: { authorization: basic(users[1]) } },
    );
    for (const path of Object.keys(openApi.paths)) {
      if (!routes.some(({ url }) => url === path.replace(/\{(\w+)\}/g, ':$1'))) throw new Error(`no route for ${path}`);
    }
    return { routes, openApi };
  } finally {
    await target.stop();
  }
}

/** Creates the resources that the route refers to. */
async function prepare({ url }: Route, call: Call) {
  const post = (path: string, body: object, user: string = users[1], type = 'application/json') =>
    call(user, 'POST', path, JSON.stringify(body), { 'content-type': type });
  await post('/produce', { topic: 'NAME', partition: 0, key: 'k', value: 'a'.repeat(10_000) });
  if (/group/.test(url)) await post('/groups/NAME/offsets', { to: 'earliest', topic: 'NAME' });
  if (url.startsWith('/queues')) await post('/queues/NAME-b/settings', { startAt: 'earliest' });
  if (registryPath.test(url)) await post('/subjects/NAME/versions', { schema: '"string"' });
  if (!url.includes(':instance')) return;
  for (const user of users) await post('/consumers/NAME', { name: 'i', format: 'json' }, user, V2_TYPE);
}

/** Yields hostile paths and query strings. `query` is a valid query, and `names` lists all supported parameters. */
function* hostilePaths(
  route: Route,
  query: Record<string, string> | undefined,
  names: string[],
): Generator<[name: string, paths: string[]]> {
  const withQuery = (values: Record<string, string>, more?: Record<string, string>) =>
    `${pathOf(route, values)}?${new URLSearchParams({ ...query, ...more })}`;
  for (const [, name = ''] of route.url.matchAll(/(?<!:):(\w+)/g)) {
    yield [`long names in :${name}`, times(5, (i) => withQuery({ [name]: longName(i, parameterLength) }))];
  }
  for (const name of names) {
    yield [`long names in ?${name}`, times(5, (i) => withQuery({}, { [name]: longName(i, queryLength) }))];
  }
  if (names.includes('search')) {
    for (const [name, pattern] of Object.entries(PATTERNS)) {
      yield [`${name} in ?search`, [withQuery({}, { search: `/${pattern}/` })]];
    }
    yield ['many terms in ?search', [withQuery({}, { search: times(1000, (i) => `-/a${i}/`).join(' ') })]];
  }
  yield ['many parameters', [withQuery({}, Object.fromEntries(times(2000, (i) => [`p${i}`, ''])))]];
}

async function* attacksOf(route: Route, operation: Operation | undefined, call: Call) {
  const { method, url } = route;
  const { queries, bodies } = validRequests(route, operation);
  const documented = (where: string) =>
    (operation?.parameters ?? []).filter((each) => each.in === where).map(({ name }) => name);
  const names = new Set([
    ...queries.flatMap(Object.keys),
    ...documented('query'),
    ...(registryPath.test(url) ? registryQuery : []),
  ]);
  const content = operation?.requestBody?.content['application/json'];
  const path = `${pathOf(route)}?${new URLSearchParams(queries[0])}`;
  const valid = JSON.stringify(bodies[0]);
  const attack = (name: string, requests: Request[]): Attack => ({
    name,
    async send(user) {
      const codes = [];
      for (const each of requests) codes.push(await call(user, method, ...each));
      return codes;
    },
  });

  const seen = new Set();
  // Adding an optional property to a body may conflict with its other properties, so prefer a body that already has
  // that property.
  const completed = bodies.map((body) => [body, Object.assign({}, content && instanceOf(content.schema), body)]);
  for (const [body, complete] of [...bodies.map((each) => [each, each]), ...completed]) {
    for (const { name, bodies: make } of jsonVariants(body, complete, sizes)) {
      if (seen.has(name)) continue;
      seen.add(name);
      yield attack(
        name,
        make().map((text) => [path, text]),
      );
    }
  }
  if (bodies.length > 0) yield attack('many keys in the body', [[path, JSON_SHAPES['many keys'](sizes.jsonBytes)]]);
  for (const header of documented('header')) {
    yield attack(
      `long names in ${header}`,
      times(20, (i) => [path, valid, { [header]: longName(i, queryLength) }]),
    );
  }
  for (const [name, makeSchema] of Object.entries(SCHEMAS)) {
    const hasSchema = bodies.some((body) => body instanceof Object && 'schema' in body);
    if (!hasSchema && url !== '/produce' && url !== '/consume') break;
    const { value, records = 1, ...schema } = makeSchema();
    const subject = `NAME-${name.replaceAll(' ', '-')}`;
    const json = { 'content-type': 'application/json' };
    const register = () => call(users[1], 'POST', `/subjects/${subject}/versions`, JSON.stringify(schema), json);
    if (hasSchema) {
      // Lookups and compatibility checks need an existing schema version.
      if (url !== '/subjects/:subject/versions') await register();
      yield attack(name, [[`${pathOf(route, { subject })}?normalize=true`, JSON.stringify(schema)]]);
    } else if ((await register()) === 200) {
      const record = { value: { json: value } };
      const destination = { topic: 'NAME', valueSchema: { subject, version: 1 } };
      const produced = (count: number) => JSON.stringify({ ...destination, records: times(count, () => record) });
      if (url === '/produce') yield attack(name, [[path, produced(records)]]);
      else if ((await call(users[1], 'POST', '/produce', produced(1))) === 200) {
        yield attack(name, [['/consume?topic=NAME&order=newest&max=1&decode=true']]);
      }
    }
  }
  if (url === '/consume') {
    for (const [name, shape] of Object.entries(JSON_SHAPES)) {
      await call(
        users[1],
        'POST',
        '/produce',
        JSON.stringify({ topic: 'NAME', partition: 1, value: shape(1_000_000) }),
      );
      yield attack(`${name} in a record`, [
        ['/consume?topic=NAME&partition=1&order=newest&max=1&format=json&search=-a.b:c'],
      ]);
    }
  }
  for (const [name, paths] of hostilePaths(route, queries[0], [...names])) {
    yield attack(
      name,
      paths.map((each) => [each, valid]),
    );
  }
  yield attack('a valid request', [[path, valid]]);
}

function* socketAttacks(
  route: Route,
  { path, json }: (typeof SOCKETS)[number],
  base: string,
  named: (text: string) => string,
) {
  const attack = (name: string, paths: string[], frames: string[]): Attack => ({
    name,
    send: (user) => Promise.all(paths.map((each) => converse(base + named(each), user, frames))),
  });
  const query = Object.fromEntries(new URLSearchParams(path.split('?')[1]));
  for (const [name, paths] of hostilePaths(route, query, [...Object.keys(query), 'group', 'key'])) {
    yield attack(name, paths, []);
  }
  for (const frame of json) {
    for (const { name, bodies } of jsonVariants(frame, frame, { ...sizes, jsonBytes: 1_000_000 })) {
      yield attack(name, [path], bodies());
    }
  }
  for (const [name, shape] of Object.entries(JSON_SHAPES)) {
    yield attack(`${name} in a frame`, [path], [shape(sizes.jsonBytes)]);
  }
  yield attack(
    'many frames',
    [path],
    times(sizes.entries, () => JSON.stringify(json[0])),
  );
}

/** Builds a value that has every property declared in a JSON Schema. */
function instanceOf(schema: JsonSchema): unknown {
  const [first = schema] = schema.anyOf ?? schema.oneOf ?? [];
  if (first !== schema) return instanceOf(first);
  if (schema.enum !== undefined) return schema.enum[0];
  const [type = ''] = [schema.type].flat();
  if (type === 'array') return [instanceOf(schema.items!)];
  if (type !== 'object') return { string: 'NAME', boolean: true }[type] ?? schema.minimum ?? 1;
  const properties = Object.entries(schema.properties ?? { name: { type: 'string' } });
  return Object.fromEntries(properties.map(([name, each]) => [name, instanceOf(each)]));
}

const basic = (user: string) => `Basic ${btoa(`${user}:${password}`)}`;

/**
 * Sends an HTTP request. Resolves with the status code, or with 'closed' if the broker closes the connection without
 * responding.
 */
function send(
  base: string,
  user: string,
  method: string,
  path: string,
  body?: string,
  { 'content-type': type, ...more }: Record<string, string> = {},
): Promise<Code> {
  const ofBody = body === undefined ? {} : { 'content-type': type, 'content-length': Buffer.byteLength(body) };
  const headers = {
    authorization: basic(user),
    ...(type === V2_TYPE && { accept: `${type}, application/vnd.kafka.v2+json` }),
    ...ofBody,
    ...more,
  };
  const mayWait = path.startsWith('/transaction');
  const timeout = mayWait ? transactionWaitMs : responseTimeoutMs;
  return new Promise((resolve, reject) => {
    const request = httpRequest(base + path, { method, headers, timeout, agent: false }, (response) => {
      response.on('error', () => {}).on('close', () => resolve(response.statusCode!));
      if (response.headers['content-type']?.startsWith('text/event-stream')) response.destroy();
      else response.resume();
    });
    request.on('timeout', () => {
      if (mayWait) resolve('waits');
      else reject(new Error(`no response within ${responseTimeoutMs} ms`));
      request.destroy();
    });
    request.on('error', () => resolve('closed')).end(body);
  });
}

/**
 * Opens a WebSocket, sends the frames, and closes it. Resolves with the HTTP status if the upgrade is rejected, and
 * otherwise with the WebSocket close code.
 */
function converse(url: string, user: string, frames: string[]): Promise<Code> {
  const socket = new WebSocket(url, 'samsa.json.v1', {
    headers: { authorization: basic(user) },
    handshakeTimeout: responseTimeoutMs,
  });
  return new Promise((resolve) => {
    socket.on('unexpected-response', (request, response) => {
      resolve(response.statusCode!);
      request.destroy();
    });
    socket.on('open', () => {
      for (const frame of frames) socket.send(frame);
      socket.close(1000);
    });
    socket.on('error', () => {}).on('close', resolve);
  });
}
