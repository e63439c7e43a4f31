import { createHash } from 'node:crypto';
import type { Cluster } from '../../client/cluster.ts';
import { guidOf, readMetadata, readRuleSet, type SchemaContent } from '../../client/schemas/schema-content.ts';
import { excessOfRecord, MAX_ID } from '../../client/schemas/schemas-topic.ts';
import type { Slices, TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Sandbox, TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { mergedMetadata, mergedRuleSet, versionIn, withVersion } from './contracts.ts';
import { invalidSchema, RegistryError } from './errors.ts';
import { type Candidate, incompatibilities } from './evolution.ts';
import { type Identities, SchemaParser } from './parser.ts';
import { filtered, inAllContexts, LATEST, newestFirst, subjectNotFound, tombstones, versionOf } from './queries.ts';
import { checkWritable, configIn, modeIn } from './settings.ts';
import { contextRecord, type SchemaVersion, schemaKey, schemaRecord, sortedJson } from './store/records.ts';
import { type RegistryState, referredSubject, withoutAlias } from './store/state.ts';
import type { Decision, SchemaStore } from './store/store.ts';
import { checkSubject, contextOf, DEFAULT_CONTEXT } from './subjects.ts';

/** A schema as sent by a client. A reference's version may be `LATEST`. */
export interface SchemaRequest extends SchemaContent {
  readonly subject: string;
  /** Identifies the client that sent the request. Sandbox tasks for the request are attributed to this client. */
  readonly owner: string;
  /** The ID to give the schema. Set only when a schema is imported. */
  readonly id?: number | undefined;
  /**
   * The GUID to give the schema. Set only when a schema is imported; otherwise the GUID is computed from the schema's
   * content.
   */
  readonly guid?: string | undefined;
  /**
   * Forces a new version even if the subject already has the schema. Must be the next version number, except in
   * imports. `LATEST` creates a new version unless the latest version already has this schema.
   */
  readonly version?: number | undefined;
  /** Skips the compatibility check. */
  readonly force: boolean;
  readonly normalize: boolean;
  /** The time slices for the request's scans. They may throw to abandon it. */
  readonly slices?: Slices;
}

/** The IDs that were issued before the schemas topic was deleted. Only a test broker remembers them, across resets. */
export interface SchemaIdMemory {
  idOf(schemaKey: string): number | undefined;
  has(context: string, id: number): boolean;
  add(context: string, id: number, schemaKey: string): void;
}

/** A request whose schema text has been converted to the form in which the registry stores it. */
type Prepared = Candidate & SchemaRequest;

/**
 * The sandbox task owner used for all schema changes, instead of the requesting client. Changes run one at a time, so
 * if one of them had to wait behind its client's other tasks, it would delay every other change.
 */
const CHANGES_OWNER = 'schema changes';

/** A Confluent-compatible schema registry. It accesses the cluster only through a Kafka client. */
export class SchemaRegistry {
  readonly store: SchemaStore;
  /** The size limit for keys and values that are encoded or decoded. */
  readonly maxValueBytes: number;
  readonly timeBudget: TimeBudget;
  readonly #sandbox: Sandbox;
  readonly #identities: Identities = new WeakMap();
  readonly #issuedIds: SchemaIdMemory | undefined;

  constructor(
    store: SchemaStore,
    timeBudget: TimeBudget,
    sandbox: Sandbox,
    maxValueBytes = 256 * 1024,
    issuedIds?: SchemaIdMemory,
  ) {
    this.#issuedIds = issuedIds;
    this.maxValueBytes = maxValueBytes;
    this.timeBudget = timeBudget;
    this.#sandbox = sandbox;
    this.store = store;
  }

  parser({ owner, timeoutMs }: TaskOptions): SchemaParser {
    return new SchemaParser(this.#sandbox, { owner, timeoutMs }, this.#identities);
  }

  /**
   * Registers the schema as a new version of the subject, unless the subject already has that schema. Resolves with the
   * new or existing version.
   * @param checkMayWrite an authorization check, which is called before a new schema is checked for compatibility
   */
  async register(cluster: Cluster, request: SchemaRequest, checkMayWrite?: () => void): Promise<SchemaVersion> {
    checkSubject(request.subject);
    // Check for an existing version first. Producers register their schema again on every startup, and doing so must
    // not require write permission or wait for other changes.
    const state = await this.store.read(cluster);
    const known = await this.registered(state, request);
    if (known !== undefined) return this.#issued(state, known);
    checkMayWrite?.();
    // Do a dry run first, so that a schema that exceeds the sandbox limits does not delay other clients' changes.
    await state.decide((current) => this.#decide(current, request));

    let latest = state;
    const stored = await this.store.change(cluster, (current) => {
      latest = current;
      return this.#decide(current, { ...request, owner: CHANGES_OWNER });
    });
    return this.#issued(latest, stored);
  }

  #issued(state: RegistryState, version: SchemaVersion): SchemaVersion {
    this.#issuedIds?.add(contextOf(version.subject), version.id, schemaKeyOf(state, version));
    return version;
  }

  /** The ID for a schema that its context does not have: the one from before a reset, or else one never issued. */
  #newId(state: RegistryState, schema: Prepared & { readonly guid: string }): number {
    const context = contextOf(schema.subject);
    const isUsed = (id: number): boolean => state.withId(context, id).length > 0;
    const earlier = this.#issuedIds?.idOf(schemaKeyOf(state, schema));
    if (earlier !== undefined && !isUsed(earlier)) return earlier;

    const isTaken = (id: number): boolean => isUsed(id) || this.#issuedIds?.has(context, id) === true;
    return nextId(state.highestIds.get(context) ?? 0, schema.guid, isTaken);
  }

  /** Returns the existing version if the schema is already registered. */
  async registered(state: RegistryState, request: SchemaRequest): Promise<SchemaVersion | undefined> {
    return this.#registered(state, await this.#prepare(state, request, false));
  }

  /** Finds the subject version that has this schema. An unqualified subject is also looked up in the other contexts. */
  async lookUp(state: RegistryState, request: SchemaRequest, withDeleted: boolean): Promise<SchemaVersion> {
    const subject = withoutAlias(state, request.subject);
    const { slices = this.timeBudget.slices() } = request;
    const hasVersions = (each: string): boolean => state.versions(each, withDeleted).length > 0;
    const existing = await slices.begin().run(filtered(inAllContexts(state, subject), hasVersions));
    for (const each of existing) {
      if (slices.isOver) await slices.pause();
      const prepared = await this.#prepare(state, { ...request, subject: each, id: undefined }, false).catch(
        (failure: unknown) => {
          // Ignore failures in other contexts, because the schemas that this one references may exist only in the
          // requested context.
          if (each === subject || !(failure instanceof RegistryError)) throw failure;
        },
      );
      if (prepared === undefined) continue;
      const versions = state.versions(each, withDeleted);
      const found =
        (await this.#find(state, prepared, versions)) ?? (await this.#find(state, inherit(state, prepared), versions));
      if (found !== undefined) return found;
    }
    if (existing.length === 0) throw subjectNotFound(subject);
    throw new RegistryError('SCHEMA_NOT_FOUND', `Schema not found in subject '${subject}'; register it first`);
  }

  /**
   * Returns the reasons why the schema is incompatible, if any.
   * @param version the version to compare with; by default, the subject's compatibility level selects the versions
   */
  async check(state: RegistryState, request: SchemaRequest, version?: number): Promise<string[]> {
    const prepared = inherit(state, await this.#prepare(state, request, true));
    const all = state.versions(prepared.subject);
    const isAll = version === undefined || (version === LATEST && all.length === 0);
    return incompatibilities(
      this.parser(request),
      state,
      prepared,
      isAll ? all : [versionOf(state, prepared.subject, version, false)],
    );
  }

  async #decide(state: RegistryState, request: SchemaRequest): Promise<Decision<SchemaVersion>> {
    const subject = withoutAlias(state, request.subject);
    checkSubject(subject);
    checkWritable(state, subject);

    const isImport = modeIn(state, subject) === 'IMPORT';
    if (isImport !== (request.id !== undefined)) {
      const why = isImport
        ? 'is in import mode, so a schema needs an ID'
        : 'is not in import mode, so a schema cannot have an ID';
      throw new RegistryError('OPERATION_NOT_PERMITTED', `Subject ${subject} ${why}`);
    }

    const given = await this.#prepare(state, request, !isImport);
    const known = await this.#registered(state, given);
    if (known !== undefined) return { records: [], result: known };

    const all = state.versions(subject, true);
    const next = (all.at(-1)?.version ?? 0) + 1;
    const version = request.version === LATEST ? next : (request.version ?? next);
    if (!isImport && version !== next) throw invalidSchema(`the next version of ${subject} is ${next}, not ${version}`);

    const prepared = isImport ? given : numbered(inherit(state, given), version);
    if (!isImport && !request.force) {
      const reasons = await incompatibilities(this.parser(request), state, prepared, state.versions(subject));
      if (reasons.length > 0) {
        // Kafka UI and applications' tests match this sentence, and Confluent's VS Code extension shows what follows
        // "details: ".
        const problem = `Schema being registered is incompatible with an earlier schema for subject "${subject}"`;
        const message = `${problem}; change it or the compatibility level; details: [${reasons.join(', ')}]`;
        throw new RegistryError('INCOMPATIBLE_SCHEMA', message);
      }
    }

    const context = contextOf(subject);
    const { id, guid, schemaType, schema, references, metadata, ruleSet } = await this.#identified(state, prepared);
    const stored = { subject, version, id, guid, schemaType, schema, references, metadata, ruleSet, deleted: false };
    const replaced = state.version(subject, version);
    if (id > MAX_ID || version > MAX_ID || (replaced !== undefined && replaced.id !== id)) {
      throw new RegistryError('OPERATION_NOT_PERMITTED', `Version ${version} of ${subject} cannot have the ID ${id}`);
    }

    // As in Confluent's registry, a re-registered schema replaces its soft-deleted version.
    const isOutdated = (each: SchemaVersion): boolean =>
      each.deleted && each.id === id && each.version < version && state.referrersOf(each).length === 0;
    const records = [
      ...(context === DEFAULT_CONTEXT || state.contexts.has(context) ? [] : [contextRecord(context)]),
      schemaRecord(stored),
      ...tombstones(state, await given.slices.run(filtered(all, isOutdated)), schemaKey),
    ];
    return { records, result: stored };
  }

  /** Assigns an ID and GUID. Identical content gets the same ID and GUID in all subjects of a context. */
  async #identified(
    state: RegistryState,
    prepared: Prepared,
  ): Promise<SchemaContent & Pick<SchemaVersion, 'id' | 'guid'>> {
    const { subject, slices, id, guid = guidOf(prepared) } = prepared;
    const context = contextOf(subject);
    const isSame = (each: SchemaVersion): boolean => isSameContent(each, prepared);
    const first = async (versions: readonly SchemaVersion[], matches: typeof isSame) =>
      (await slices.run(filtered(versions, matches, 1)))[0];
    if (id === undefined) {
      const same =
        (await first(state.withGuid(guid), (each) => contextOf(each.subject) === context && isSame(each))) ??
        (await this.#find(state, prepared, state.versions(subject, true), (each) => hasSameParts(each, prepared)));
      return same ?? { ...prepared, guid, id: this.#newId(state, { ...prepared, guid }) };
    }
    const reject = (what: string) =>
      new RegistryError(
        'OPERATION_NOT_PERMITTED',
        `Another schema already has ${what}; import this one with a different one, or into another context`,
      );
    const withId = state.withId(context, id);
    if (await first(withId, (each) => !isSame(each) || (prepared.guid ?? each.guid) !== each.guid)) {
      throw reject(`the ID ${id}`);
    }
    if (guid !== guidOf(prepared) && (await first(state.withGuid(guid), (each) => !isSame(each)))) {
      throw reject(`the GUID ${guid}`);
    }
    return withId[0] ?? { ...prepared, id, guid };
  }

  async #prepare(state: RegistryState, request: SchemaRequest, isNew: boolean): Promise<Prepared> {
    const subject = withoutAlias(state, request.subject);
    const config = configIn(state, subject);
    // Never normalize an imported schema, because its ID and GUID refer to its exact text.
    const normalize = (request.normalize || config.normalize === true) && request.id === undefined;
    // A request without schema text only updates metadata or rules.
    const given = request.schema.trim() === '' ? state.versions(subject).at(-1) : request;
    if (given === undefined) throw invalidSchema('it is empty');
    const { metadata, ruleSet, slices = this.timeBudget.slices() } = request;
    const excess = excessOfRecord(subject, { references: given.references, metadata, ruleSet });
    if (excess !== undefined) throw invalidSchema(excess);
    const references = given.references.map((each) => {
      const latest = each.version === LATEST ? state.versions(referredSubject(each, subject)).at(-1) : undefined;
      return { ...each, version: latest?.version ?? each.version };
    });
    if (normalize) references.sort((a, b) => (a.name < b.name ? -1 : 1));
    const content = { schemaType: given.schemaType, schema: given.schema, references };
    const checks = { isNew: isNew && config.validateNewSchemas !== false, normalize };
    const parsed = await this.parser(request).given(state, subject, content, checks);
    const prepared = { ...request, ...content, subject, normalize, parsed, slices: slices.begin() };

    // A schema that is already stored with the client's spelling of its numbers, such as 0.00, must keep its ID.
    const verbatim = parsed.verbatim === undefined ? undefined : { ...prepared, schema: parsed.verbatim };
    if (verbatim !== undefined && state.withGuid(guidOf(verbatim)).length > 0) return verbatim;
    return { ...prepared, schema: parsed.text };
  }

  async #registered(state: RegistryState, prepared: Prepared): Promise<SchemaVersion | undefined> {
    const { subject, id, guid, version } = prepared;
    const versions = state.versions(subject);
    if (id !== undefined) {
      const isNamed = (each: SchemaVersion): boolean =>
        each.id === id && (guid ?? each.guid) === each.guid && [undefined, LATEST, each.version].includes(version);
      return this.#find(state, prepared, versions, isNamed);
    }
    const candidates = version === undefined ? versions : version === LATEST ? versions.slice(-1) : [];
    const found = await this.#find(state, prepared, candidates);
    // An existing version matches only if it already includes all metadata and rules that the config would add, such as
    // a field encryption rule.
    const isComplete = found !== undefined && hasSameParts(found, withConfig(state, found));
    if (isComplete || version !== undefined) return isComplete ? found : undefined;
    return this.#find(state, inherit(state, prepared), candidates);
  }

  /**
   * Returns the newest of `versions` that is equivalent to the given schema. The stored text may be formatted
   * differently, for example if another registry wrote it.
   */
  async #find(
    state: RegistryState,
    wanted: Prepared,
    versions: readonly SchemaVersion[],
    isCandidate: (version: SchemaVersion) => boolean = () => true,
  ): Promise<SchemaVersion | undefined> {
    const { normalize, parsed, references, slices } = wanted;
    const isExact = (each: SchemaVersion): boolean => isSameContent(each, wanted) && isCandidate(each);
    const [exact] = await slices.run(filtered(newestFirst(versions), isExact, 1));
    if (exact !== undefined) return exact;
    const parser = this.parser(wanted);
    for (const each of newestFirst(versions)) {
      if (slices.isOver) await slices.pause();
      if (!isCandidate(each)) continue;
      // Java serializers send an Avro schema with its references inlined, so a request without references may match a
      // stored version that has some.
      const mayBeResolved = references.length === 0 && each.references.length > 0;
      if (!matchesParts(mayBeResolved ? { ...each, references } : each, wanted)) continue;
      const kind = mayBeResolved && each.schemaType === 'AVRO' ? 'resolved' : normalize ? 'normalized' : 'plain';
      if ((await parser.identityOf(state, each, kind)) === parsed.identity) return each;
    }
    return undefined;
  }
}

/**
 * One imported or copied record can raise the highest ID to the limit for good. IDs then come from the upper half of
 * the range, chosen by the GUID, so that a permanently deleted schema's ID is very unlikely to be reused.
 */
function nextId(highest: number, guid: string, isTaken: (id: number) => boolean): number {
  for (let id = highest + 1; id <= MAX_ID; id++) if (!isTaken(id)) return id;

  let id = MAX_ID - (Number.parseInt(guid.slice(0, 8), 16) % 2 ** 30);
  while (isTaken(id)) id--;
  return id;
}

/** Identifies a schema across resets. Its GUID covers only the names and versions of its references, which are reused. */
function schemaKeyOf(
  state: RegistryState,
  { subject, guid, schemaType, references }: Pick<SchemaVersion, 'subject' | 'guid' | 'schemaType' | 'references'>,
): string {
  const referredIds = references.map((each) => state.version(referredSubject(each, subject), each.version)?.id);
  return JSON.stringify([contextOf(subject), schemaType, guid, referredIds]);
}

/**
 * Fills in the metadata and rules that a request omits from the subject's previous version, and then merges in those
 * from the registry config.
 */
function inherit(state: RegistryState, prepared: Prepared): Prepared {
  const previous = state.versions(prepared.subject).at(-1);
  const { metadata = previous?.metadata, ruleSet = previous?.ruleSet } = prepared;
  return withConfig(state, { ...prepared, metadata, ruleSet });
}

function withConfig<T extends SchemaContent & { readonly subject: string }>(state: RegistryState, schema: T): T {
  const { defaultMetadata, overrideMetadata, defaultRuleSet, overrideRuleSet } = configIn(state, schema.subject);
  return {
    ...schema,
    metadata: mergedMetadata(readMetadata(defaultMetadata), schema.metadata, readMetadata(overrideMetadata)),
    ruleSet: mergedRuleSet(readRuleSet(defaultRuleSet), schema.ruleSet, readRuleSet(overrideRuleSet)),
  };
}

/** Sets `confluent:version` if the request specifies a version or the metadata already has this property. */
function numbered(prepared: Prepared, version: number): Prepared {
  if (prepared.version === undefined && versionIn(prepared.metadata) === undefined) return prepared;
  return { ...prepared, metadata: withVersion(prepared.metadata, version) };
}

function isSameContent(a: SchemaContent, b: SchemaContent): boolean {
  return a.schema === b.schema && hasSameParts(a, b);
}

/**
 * Returns a function that digests a part of a schema. Parts are immutable, so each is serialized only once, however many
 * versions it is compared with.
 */
function digester<T extends object>(canonical: (part: T | undefined) => unknown): (part: T | undefined) => string {
  const digests = new WeakMap<T, string>();
  const digest = (part: T | undefined): string =>
    createHash('sha256')
      .update(sortedJson([canonical(part)]))
      .digest('base64');
  const ofMissing = digest(undefined);
  return (part) => (part === undefined ? ofMissing : getOrInsert(digests, part, () => digest(part)));
}

const digestOf = digester<object>((part) => part);
const referencesDigest = digester<SchemaContent['references']>((references) => references?.map(sortedJson).sort());
const unnumberedDigest = digester<NonNullable<SchemaContent['metadata']>>((part) => withVersion(part, undefined));

/** Whether two schemas are equal in everything except their text: schema type, references, metadata and rules. */
function hasSameParts(a: SchemaContent, b: SchemaContent, metadataDigest: typeof unnumberedDigest = digestOf): boolean {
  return (
    a.schemaType === b.schemaType &&
    metadataDigest(a.metadata) === metadataDigest(b.metadata) &&
    digestOf(a.ruleSet) === digestOf(b.ruleSet) &&
    referencesDigest(a.references) === referencesDigest(b.references)
  );
}

/** Like `hasSameParts`, but `confluent:version` must match only if the request sets it. */
function matchesParts(stored: SchemaVersion, wanted: SchemaContent): boolean {
  const own = versionIn(stored.metadata);
  const requested = versionIn(wanted.metadata);
  if (own === undefined && requested === undefined) return hasSameParts(stored, wanted);
  const agrees = requested === undefined || requested === (own ?? String(stored.version));
  return agrees && hasSameParts(stored, wanted, unnumberedDigest);
}
