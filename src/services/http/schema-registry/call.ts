import { isDeepStrictEqual } from 'node:util';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Cluster } from '../../../client/cluster.ts';
import { isGuid, isInteger, isReference } from '../../../client/schemas/schema-content.ts';
import { isObject, type JsonObject } from '../../../common/json/json-objects.ts';
import { jsonText } from '../../records/json/json-values.ts';
import { listAsJson } from '../../records/json/sliced-json.ts';
import { checkedMetadata, checkedRuleSet } from '../../schema-registry/contracts.ts';
import { RegistryError, unsupported } from '../../schema-registry/errors.ts';
import { sourceOf } from '../../schema-registry/parser.ts';
import { checkChoice } from '../../schema-registry/plain-schemas.ts';
import { LATEST, type Scan } from '../../schema-registry/queries.ts';
import type { SchemaRegistry, SchemaRequest } from '../../schema-registry/registry.ts';
import { isSavedChoice, topicPartOf } from '../../schema-registry/saved-choice.ts';
import { type SchemaVersion, shownContent } from '../../schema-registry/store/records.ts';
import { type RegistryState, referredSubject, withoutAlias } from '../../schema-registry/store/state.ts';
import type { Decision } from '../../schema-registry/store/store.ts';
import { qualified } from '../../schema-registry/subjects.ts';
import { formatSchema } from '../../schema-registry/tasks.ts';
import { advising } from '../../schema-registry/topic-format.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory } from '../messages/message-memory.ts';
import { holdingShare } from '../messages/schema-messages.ts';
import { slicesOf } from '../server/json-bodies.ts';
import type { RegistryRoute } from './paths.ts';

type Request = FastifyRequest<{
  Params: Partial<Record<string, string>>;
  Querystring: Partial<Record<string, string | string[]>>;
}>;

/** Unsupported query parameters and body fields. They are rejected, because ignoring them would give wrong results. */
const UNSUPPORTED_QUERIES = ['findTags', 'resourceType', 'associationType', 'lifecycle'];
const UNSUPPORTED_MEMBERS = ['schemaTagsToAdd', 'schemaTagsToRemove', 'propagateSchemaTags'];

/** The size limit of a list, unless `http.max.in.flight.bytes` is higher. Aliases can make it far exceed the registry. */
const MAX_LIST_BYTES = 64 * 1024 * 1024;
/** The estimated memory that each item of a list takes, apart from its text, until the list has been serialized. */
const ITEM_BYTES = 128;

/** Adds a route such as `GET /subjects`. A `Buffer` from the handler is sent verbatim, and anything else as JSON. */
export type AddRoute = (route: RegistryRoute, response: (call: Call) => unknown) => void;

/** Each route also gets a variant for clients whose base URL ends with `/contexts/.name`. */
export function routeAdder(
  app: FastifyInstance,
  context: HttpContext,
  registry: SchemaRegistry,
  type: string,
): AddRoute {
  return (route, response) => {
    const [method = '', path = ''] = route.split(' ');
    // Also register the path with a trailing slash, because some clients add one.
    const paths = path === '/' ? [path] : [path, `${path}/`];
    const inContext = /^\/(contexts\/|$)/.test(path) ? [] : paths.map((each) => `/contexts/:context${each}`);
    for (const url of [...paths, ...inContext]) {
      app.route<{ Params: Request['params']; Querystring: Request['query'] }>({
        method,
        url,
        handler: async (request, reply) => {
          const refused = UNSUPPORTED_QUERIES.find((name) => request.query[name]);
          if (refused !== undefined) throw unsupported(`The parameter ${refused}`);
          const result = await holdingShare(request, context, async () =>
            response(new Call(request, context, registry)),
          );
          if (result === undefined) return reply.status(204).send();
          // Send a buffer; otherwise Fastify would add a charset to the content type.
          const body = await serialized(result, request, context);
          const { accept = '' } = request.headers;
          const isPlain = accept.includes('application/json') && !accept.includes(type);
          return reply.type(isPlain ? 'application/json' : type).send(body);
        },
      });
    }
  };
}

/** Serializes a result. That of a GET is charged as it grows, because concurrent lists are interleaved. */
async function serialized(result: unknown, request: Request, context: HttpContext): Promise<Buffer> {
  const { config, timeBudget } = context;
  const memory = context.admitted(request);
  const maxBytes = Math.max(MAX_LIST_BYTES, config.httpMaxInFlightBytes);

  let heldBytes = 0;
  const reserve = (bytes: number): void => {
    if (request.method !== 'GET') return;
    // Reserve the total anew, because only a single reservation may exceed the limit while nothing else is in flight.
    memory.shrink(heldBytes);
    if (!memory.grow(bytes)) throw new NoMemory();
    heldBytes = bytes;
  };

  let body: Buffer;
  if (Buffer.isBuffer(result)) body = result;
  else if (result instanceof Object && Symbol.iterator in result) {
    const slices = slicesOf(request, timeBudget).begin();
    const texts: (string | Buffer)[] = [];
    let listBytes = 0;
    for (const item of result as Iterable<unknown>) {
      if (slices.isOver) await slices.pause();
      if (item === undefined) continue;

      const text = JSON.stringify(item);
      // As strings, long items would be promoted to the old generation, where several lists pile up as garbage.
      texts.push(text.length > Buffer.poolSize ? Buffer.from(text) : text);

      listBytes += Buffer.byteLength(texts.at(-1)!) + 1;
      if (listBytes > maxBytes) {
        throw new RegistryError('INVALID_REQUEST', `The list exceeds ${maxBytes} bytes; read it with offset and limit`);
      }
      reserve(listBytes + ITEM_BYTES * (Array.isArray(result) ? result : texts).length);
    }

    body = await listAsJson(texts, (text) => text, timeBudget);
  } else body = Buffer.from(JSON.stringify(result));

  reserve(body.length);
  return body;
}

/** Wraps a schema registry request for the route handlers. */
export class Call {
  readonly registry: SchemaRegistry;
  readonly #request: Request;
  readonly #context: HttpContext;

  constructor(request: Request, context: HttpContext, registry: SchemaRegistry) {
    this.registry = registry;
    this.#request = request;
    this.#context = context;
  }

  /** A cluster client with the permissions and quotas of the request's user. */
  get cluster(): Cluster {
    return this.#context.clientOf(this.#request).cluster;
  }

  /** The subject in the path, or the schema context if the path has no subject. */
  get scope(): string {
    return this.qualified(this.param('subject'));
  }

  /** The subject in the path, with aliases resolved. */
  subjectIn(state: RegistryState): string {
    return withoutAlias(state, this.scope);
  }

  get hasContext(): boolean {
    return this.#request.params.context !== undefined;
  }

  /** The schema context in the path, including its leading dot. */
  get context(): string {
    return `.${this.param('context').replace(/^:?\.?|:$/g, '')}`;
  }

  qualified(subject: string): string {
    return qualified(subject, this.context);
  }

  param(name: string): string {
    return this.#request.params[name] ?? '';
  }

  queries(name: string): string[] {
    return [this.#request.query[name] ?? []].flat();
  }

  /** Routes call this and `flag` for each item of a list, so their cost must not depend on the size of the query. */
  query(name: string): string | undefined {
    const given = this.#request.query[name];
    return Array.isArray(given) ? given[0] : given;
  }

  flag(name: string): boolean {
    return /^true$/i.test(this.query(name) ?? '');
  }

  /**
   * Returns the part of a list that the `offset` and `limit` query parameters select. The list is lazy, so it is
   * filtered, charged and serialized in time slices. Undefined stands for an item that is left out.
   */
  *page<T>(all: Iterable<T>, show: (item: T) => unknown): Generator<unknown> {
    const offset = Math.max(Math.trunc(Number(this.query('offset'))) || 0, 0);
    const limit = Number(this.query('limit'));
    let count = 0;
    for (const item of all) {
      const shown = show(item);
      yield shown !== undefined && count++ >= offset ? shown : undefined;
      if (limit > 0 && count >= offset + limit) return;
    }
  }

  /** Runs a scan in time slices, until the client disconnects. */
  run<T>(scan: Scan<T>): Promise<T> {
    return slicesOf(this.#request, this.#context.timeBudget).begin().run(scan);
  }

  get body(): JsonObject {
    const { body } = this.#request;
    if (!isObject(body)) throw new RegistryError('INVALID_REQUEST', 'The body must be a JSON object');
    // Reject metadata that is nested too deeply to be stored.
    jsonText({ ...body, schema: undefined }, 'the body');
    return body;
  }

  get schemaRequest(): SchemaRequest {
    const body = this.body;
    const refused = UNSUPPORTED_MEMBERS.find((name) => [body[name]].flat().some(Boolean));
    if (refused !== undefined) throw unsupported(refused);

    const given = <T>(name: string, is: (value: unknown) => value is T, what: string): T | undefined => {
      const value = body[name] ?? undefined;
      if (value === undefined || is(value)) return value;
      throw new RegistryError('INVALID_REQUEST', `${name} must be ${what}`);
    };
    const isString = (value: unknown) => typeof value === 'string';
    const isReferences = (value: unknown) => Array.isArray(value) && value.every(isReference);

    const list = given(
      'references',
      (value): value is SchemaRequest['references'] => isReferences(value),
      'a list of objects with name, subject and version',
    );
    const [id = -1, version = 0] = ['id', 'version'].map((name) => given(name, isInteger, 'an integer'));

    return {
      subject: this.scope,
      owner: this.#context.poolClientOf(this.#request),
      schemaType: given('schemaType', isString, 'a string') || 'AVRO',
      schema: given('schema', isString, 'a string with the text of the schema') ?? '',
      references: (list ?? []).map((each) => ({ name: each.name, subject: each.subject, version: each.version })),
      metadata: checkedMetadata(body.metadata ?? undefined),
      ruleSet: checkedRuleSet(body.ruleSet ?? undefined),
      // Treat an ID of -1 or 0 as absent, because clients send these values to mean "no ID".
      id: id > 0 ? id : undefined,
      guid: id > 0 && body.guid !== '' ? given('guid', isGuid, 'a UUID')?.toLowerCase() : undefined,
      version: version > 0 || version === LATEST ? version : undefined,
      force: this.flag('force'),
      normalize: this.flag('normalize'),
      slices: slicesOf(this.#request, this.#context.timeBudget),
    };
  }

  /** The body of a config change. A plain schema in it is looked up, and compared with the topic's records. */
  async configRequest(): Promise<JsonObject> {
    const { body } = this;
    const target = topicPartOf(this.scope);
    if (target === undefined || !isSavedChoice(body.plainSchema)) return body;
    this.checkMayWrite();

    // A tool that writes back what it has read must not give the schema of a deleted topic to its successor.
    const stored = (await this.read()).configs.get(this.scope)?.plainSchema;
    const { subject, version, topicId } = body.plainSchema;
    if (topicId !== undefined && isDeepStrictEqual(body.plainSchema, stored)) return body;

    const options = { ...target, owner: this.#context.poolClientOf(this.#request), isNewFormat: this.flag('force') };
    const checked = checkChoice(this.registry, this.cluster, options, body.plainSchema);
    const use = await checked.catch(advising('If the topic is changing its format, add force=true'));
    return { ...body, plainSchema: { subject, version, ...use } };
  }

  /** Reads the registry's state as the request's user. See `SchemaStore.read`. */
  read(suffices?: (state: RegistryState) => boolean): Promise<RegistryState> {
    return this.registry.store.read(this.cluster, suffices);
  }

  get isReadOnly(): boolean {
    return this.#context.config.schemaRegistry === 'read-only';
  }

  checkMayWrite(): void {
    this.#context.checkMayWrite(this.#request, this.#context.config.schemaRegistryTopic);
  }

  change<T>(decide: (state: RegistryState) => Decision<T> | Scan<Decision<T>>): Promise<T> {
    if (this.isReadOnly) throw readOnly();
    return this.registry.store.change(this.cluster, (state) => {
      const decision = decide(state);
      return 'records' in decision ? decision : this.run(decision);
    });
  }

  /** Formats a schema version for a response, honoring the `format` and `referenceFormat` query parameters. */
  async shown(state: RegistryState, stored: SchemaVersion) {
    const isQualified = this.query('referenceFormat') === 'qualified';
    const references = stored.references.map((each) =>
      isQualified ? { ...each, subject: referredSubject(each, stored.subject) } : each,
    );
    return shownVersion({ ...stored, references, schema: await this.#formatted(state, stored) });
  }

  async #formatted(state: RegistryState, stored: SchemaVersion): Promise<string> {
    const format = this.query('format');
    if (format !== 'serialized' && format !== 'resolved') return stored.schema;
    const parser = this.registry.parser({ owner: this.#context.poolClientOf(this.#request) });
    return (await parser.run(formatSchema, { source: sourceOf(state, stored), format })) ?? stored.schema;
  }
}

export function shownVersion(stored: SchemaVersion) {
  const { subject, version, id, guid, timestampMs, deleted } = stored;
  return { subject, version, id, guid, ...shownContent(stored), ts: timestampMs, deleted };
}

export function readOnly(): RegistryError {
  return new RegistryError(
    'OPERATION_NOT_PERMITTED',
    'Schemas cannot be changed on this broker: it has schema.registry=read-only',
  );
}
