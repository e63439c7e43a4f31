/** Finds a valid request for each HTTP route, for the authorization table and the `hostile-input` suite. */
import { CONVERSATIONS } from './http.ts';

export interface Route {
  readonly method: string;
  /** The pattern as Fastify has it, in which `::` is a literal colon. */
  readonly url: string;
  readonly type: string;
  /** Whether the route is part of Samsa's own API, rather than the REST Proxy's or the schema registry's. */
  readonly isOwn: boolean;
}

/** The parts of a JSON Schema from which a valid value can be built. */
export interface JsonSchema {
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}

export interface Operation {
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly requestBody?: {
    readonly content: Readonly<Record<string, { readonly example?: object; readonly schema: JsonSchema }>>;
  };
}

export const V2_TYPE = 'application/vnd.kafka.json.v2+json';

/**
 * The REST Proxy and the schema registry register their routes on first request. Each entry has a path that loads one
 * API, and a route that it registers late.
 */
export const API_PATHS = [
  ['/health', '/consume'],
  ['/brokers', '/v3/clusters'],
  ['/subjects', '/subjects'],
] as const;

/**
 * Valid request bodies for routes that have no example in the fuzz corpus or the OpenAPI document. Each is paired with
 * a pattern that matches its routes.
 */
const moreBodies: readonly (readonly [RegExp, object])[] = [
  [/^POST \/v3.*configs::alter$/, { data: [{ name: 'log.retention.ms', value: '100000000', operation: 'SET' }] }],
  [/^PUT \/v3.*:config$/, { value: '100000000' }],
  [/^PATCH \/v3.*:topic$/, { partitions_count: 3 }],
  [
    /^POST \/v3.*acls$/,
    {
      resource_type: 'TOPIC',
      resource_name: 'NAME',
      pattern_type: 'LITERAL',
      principal: 'User:NAME',
      host: '*',
      operation: 'READ',
      permission: 'ALLOW',
    },
  ],
  [/^POST .*positions\/end$/, { partitions: [{ topic: 'NAME', partition: 0 }] }],
  [/^POST .*subscription$/, { topic_pattern: 'NAME' }],
  [/^POST \/compatibility.*versions$/, { schemaType: 'AVRO', schema: '"string"' }],
  [/^PUT \/config$/, { compatibility: 'BACKWARD' }],
  [/^PUT \/mode$/, { mode: 'READWRITE' }],
];
const parameters: Readonly<Record<string, string | number>> = {
  id: 1,
  broker: 1,
  version: 1,
  partition: 0,
  instance: 'i',
  file: 'missing.js',
  cluster: 'CLUSTER',
  queue: 'NAME-b',
  config: 'retention.ms',
};

/**
 * Describes a route that was registered when `apiPath` was requested. Returns nothing for catch-all routes and the
 * registry's aliases.
 */
export function routesOf(method: string, url: string, apiPath: string): Route[] {
  const isOwn = apiPath === '/health';
  if (method.includes(',') || /.\/$|^\/contexts\/:context\/|^\*$/.test(url) || (url === '/' && !isOwn)) return [];
  return [
    { method, url, isOwn, type: apiPath === '/brokers' && !url.startsWith('/v3') ? V2_TYPE : 'application/json' },
  ];
}

export function nameOf({ method, url, type }: Route): string {
  return `${method} ${url.replace('::', ':')}${type === V2_TYPE ? ' (REST Proxy v2)' : ''}`;
}

export function matches({ url }: Route, path: string): boolean {
  return new RegExp(`^${url.replace(/(?<!:):\w+/g, '[^/?]+').replace('::', ':')}(\\?|$)`).test(path);
}

export function pathOf({ url }: Route, values: Readonly<Record<string, string>> = {}): string {
  return url
    .replace(/(?<!:):(\w+)/g, (_, name) => String(values[name] ?? parameters[name] ?? 'NAME'))
    .replace('::', ':');
}

export function operationOf(route: Route, { paths }: { paths: Record<string, Record<string, Operation>> }) {
  return route.isOwn ? paths[route.url.replace(/:(\w+)/g, '{$1}')]?.[route.method.toLowerCase()] : undefined;
}

/** Returns the known valid queries and bodies of a route, with the placeholders of `CONVERSATIONS`. */
export function validRequests(route: Route, operation: Operation | undefined) {
  const { method, url } = route;
  const calls = CONVERSATIONS.flatMap(({ calls }) => calls).filter(
    ([line]) => line.startsWith(`${method} `) && matches(route, line.split(' ')[1]!),
  );
  const queries = calls.map(([line]) => Object.fromEntries(new URLSearchParams(line.split('?')[1])));
  // Add a filter, because an unfiltered request would delete all ACLs.
  if (url.endsWith('/acls') && queries.length === 0) queries.push({ principal: 'User:NAME' });
  const bodies = [
    ...calls.map(([, body]) => body),
    ...moreBodies.filter(([pattern]) => pattern.test(`${method} ${url}`)).map(([, body]) => body),
  ].filter((body) => body !== undefined);
  const content = operation?.requestBody?.content['application/json'];
  if (bodies.length === 0 && content !== undefined) {
    bodies.push(JSON.parse(JSON.stringify(content.example ?? {}).replaceAll('"orders"', '"NAME"')));
  }
  if (bodies.length === 0 && method.startsWith('P') && !url.endsWith('/receive')) {
    throw new Error(`no valid body is known for ${nameOf(route)}: add one to test/fuzz/corpus/http.ts`);
  }
  return { queries, bodies };
}
