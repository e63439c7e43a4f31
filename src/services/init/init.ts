import type { Acl } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { type ScramMechanism, saltPasswordAsync, scramMechanisms, serverKeysOf } from '../../../protocol/sasl/scram.ts';
import { createAcls } from '../../admin/acls.ts';
import { aclKey, creationOf, readAcls } from '../../admin/copy/acls.ts';
import { setPassword } from '../../admin/users.ts';
import type { BrokerFacade } from '../../broker/node/facade.ts';
import { isTransientFailure, TROUBLE_AFTER_MS } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { Message } from '../../client/messages.ts';
import { alterConfigs, describeConfigs } from '../../client/resources/configs.ts';
import { maxRecordAgeMs } from '../../client/resources/retention.ts';
import type { NewTopic } from '../../client/resources/topics.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { nextIteration } from '../../common/async/sleep.ts';
import { InitError } from '../../common/config/config-error.ts';
import { hasSafeguard, offSwitch } from '../../common/config/safeguards.ts';
import type { Settings } from '../../common/config/settings.ts';
import { superUsersOf } from '../../common/config/super-users.ts';
import { SystemTopics } from '../../common/config/system-topics.ts';
import { splitList } from '../../common/config/value.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { ANONYMOUS, splitPrincipal } from '../../common/security/principal.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { LazyRegistry } from '../records/codec.ts';
import { RegistryError } from '../schema-registry/errors.ts';
import type { SchemaIdMemory } from '../schema-registry/registry.ts';
import { PARTS } from '../schema-registry/wire.ts';
import { AppliedDeclarations, INIT_APPLIED } from './applied-declarations.ts';
import { type Declarations, type DeclaredTopic, declarationsOf, type InitDeclaration } from './declarations.ts';
import type { DeclaredBackup } from './declared-backup.ts';
import type { DeclaredPlainSchema } from './declared-schemas.ts';
import type { InitState } from './init-state.ts';
import { seedRecords } from './seed-records.ts';
import { environmentSource, fileSource, objectSource } from './source.ts';

/** The running broker through which the state is applied. */
export interface InitBroker extends Pick<BrokerFacade, 'localClient' | 'timeBudget' | 'sandbox'> {
  readonly settings: Settings;
  clusterConfig(name: string): string | undefined;
  loggerNamed(name: string): Logger;
  scramCredential(mechanism: ScramMechanism, user: string): StoredPassword | undefined;
}

interface StoredPassword {
  readonly salt: Buffer;
  readonly iterations: number;
  readonly storedKey: Buffer;
}

export interface ApplyOptions {
  readonly clientId: string;
  /**
   * The listener to use when connecting to other brokers, since the addresses advertised to clients may not be
   * reachable from a broker.
   */
  readonly listenerName: string;
  /** Whether other brokers may still be starting. If so, wait until there are enough for the replication factor. */
  readonly expectsBrokers?: boolean;
  readonly signal?: AbortSignal;
  readonly schemaIds?: SchemaIdMemory | undefined;
}

/** The declarations of all sources, with the backup opened. */
interface Declared extends Omit<Declarations, 'backup'> {
  readonly backup: DeclaredBackup | undefined;
}

/** How long to wait for other brokers to register, and for partitions to get a leader. */
const BROKERS_TIMEOUT_MS = 300_000;
const LEADERS_TIMEOUT_MS = 30_000;
const MAX_BACKOFF_MS = 500;
/** Brokers that share a file restore its backup concurrently. The first to finish makes the others' writes fail. */
const RESTORE_ATTEMPTS = 3;
const RETENTION = 'retention.ms';
const MIN_ISR = 'min.insync.replicas';
const SUPER_USER_ADVICE =
  'declared state is applied as the first user listed in super.users, so set super.users=User:admin';

/**
 * Implements `--init FILE`: creates the declared resources that are missing, unless an operator has removed them, and
 * never changes existing ones (ADR 0105).
 */
export class Init {
  readonly #declared: Declared;
  /** The topics created so far. The set is kept across calls, because `createTopics` may be called before `apply`. */
  readonly #createdTopics = new Set<string>();

  /**
   * Reads and validates the declared state. Rejects with an `InitError` that gives the location of the first error.
   * @param given the path of an init file, or its content
   * @param env the environment. The file in its `SAMSA_INIT` variable is added, and so are the topics in
   * `KAFKA_CREATE_TOPICS` that are not declared yet.
   */
  static async load(given: string | InitState = {}, env: NodeJS.ProcessEnv = {}): Promise<Init> {
    const first = await declarationsOf(typeof given === 'string' ? await fileSource(given) : objectSource(given));
    const second = await declarationsOf(env.SAMSA_INIT ? await fileSource(env.SAMSA_INIT) : objectSource({}));
    if (first.backup && second.backup) {
      throw new InitError(`${second.backup.place()}: ${first.backup.place()} names one too; remove one of them`);
    }

    const declared = {
      topics: [...first.topics, ...second.topics],
      configs: [...first.configs, ...second.configs],
      schemas: [...first.schemas, ...second.schemas],
      users: [...first.users, ...second.users],
      acls: [...first.acls, ...second.acls],
    };
    const { topics } = await declarationsOf(environmentSource(env));
    const more = topics
      .filter(({ name }) => !declared.topics.some((each) => each.name === name))
      // The images that define this variable create its topics at every start.
      .map((topic) => ({ ...topic, isRecreated: true }));
    const named = first.backup ?? second.backup;
    const backup =
      named &&
      (await (await import('./declared-backup.ts')).DeclaredBackup.open(named.directory, named.place, declared.topics));
    return new Init({ ...declared, backup, topics: [...declared.topics, ...more] });
  }

  private constructor(declared: Declared) {
    this.#declared = declared;
  }

  get backup(): DeclaredBackup | undefined {
    return this.#declared.backup;
  }

  /**
   * Creates every declared resource that is missing. It is safe for several brokers to run this concurrently, or to run
   * it again after a crash.
   */
  apply(broker: InitBroker, options: ApplyOptions): Promise<void> {
    return this.#run(broker, options, (run) => run.all());
  }

  /** Creates only the topics, during a reset. The first request is sent synchronously. */
  createTopics(broker: InitBroker, options: ApplyOptions): Promise<void> {
    const { backup, topics } = this.#declared;
    const others = topics.filter(({ name }) => !backup?.hasTopic(name));
    return this.#run(broker, options, (run) => run.createTopics([...(backup?.topics ?? []), ...others]));
  }

  async #run(broker: InitBroker, options: ApplyOptions, work: (run: InitRun) => Promise<void>): Promise<void> {
    const { clientId, listenerName, signal } = options;
    signal?.throwIfAborted();
    checkSettings(this.#declared, broker.settings);
    const superUser = superUserOf(broker.settings);
    const principal = superUser === undefined ? ANONYMOUS : { ...ANONYMOUS, ...splitPrincipal(superUser) };
    const client = broker.localClient({ clientId, listenerName, principal });
    const close = (): void => void client.close();
    signal?.addEventListener('abort', close);
    try {
      await work(new InitRun(this.#declared, this.#createdTopics, broker, client, options));
    } finally {
      signal?.removeEventListener('abort', close);
      await client.close();
    }
  }
}

function superUserOf(settings: Settings): string | undefined {
  if (!settings.text('authorizer.class.name')) return undefined;
  return superUsersOf(settings)[0];
}

function schemasTopicOf(settings: Settings): string {
  return settings.text('schema.registry.topic')!;
}

/** Rejects declarations that this broker cannot apply, before anything is created. */
function checkSettings({ topics, schemas, acls: [acl] }: Declared, settings: Settings): void {
  const systemTopics = new SystemTopics(schemasTopicOf(settings));
  const system = topics.find(({ name }) => systemTopics.has(name));
  if (system !== undefined) {
    throw new InitError(`${system.place()}: ${system.name} is a system topic, which the broker creates; remove it`);
  }
  const needsRegistry = schemas[0] ?? topics.find((topic) => topic.keySchema ?? topic.valueSchema);
  if (needsRegistry !== undefined && settings.text('schema.registry') === 'off') {
    throw new InitError(`${needsRegistry.place()} needs the schema registry; remove schema.registry=off`);
  }
  if (acl === undefined) return;
  if (!settings.text('authorizer.class.name')) {
    const fix = 'set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users';
    throw new InitError(`${acl.place()} would have no effect without an authorizer; ${fix}`);
  }
  // Without a super user, the ACLs created during the first startup could deny the broker permission to apply the
  // declared state on the next startup.
  if (superUserOf(settings) === undefined) throw new InitError(`${acl.place()}: ${SUPER_USER_ADVICE}`);
}

/** A single attempt to apply the declarations to a broker through a local client. */
class InitRun {
  readonly #declared: Declared;
  readonly #broker: InitBroker;
  readonly #client: LocalClient;
  readonly #options: ApplyOptions;
  readonly #logger: Logger;
  readonly #createdTopics: Set<string>;
  readonly #applied: AppliedDeclarations;
  readonly #registry: LazyRegistry;

  constructor(
    declared: Declared,
    createdTopics: Set<string>,
    broker: InitBroker,
    client: LocalClient,
    options: ApplyOptions,
  ) {
    this.#declared = declared;
    this.#createdTopics = createdTopics;
    this.#broker = broker;
    this.#registry = LazyRegistry.of(broker, options.schemaIds);
    this.#client = client;
    this.#options = options;
    this.#logger = broker.loggerNamed('samsa.broker');
    const samsaDisabledSafeguards = splitList(broker.settings.text('samsa.disabled.safeguards') ?? '');
    const remembers = hasSafeguard({ samsaDisabledSafeguards }, 'init-once');
    this.#applied = new AppliedDeclarations(remembers ? broker.clusterConfig(INIT_APPLIED) : undefined);
  }

  /**
   * Applies all declarations. ACLs are created before the seed records are written, so that the records are never
   * readable without access control.
   */
  async all(): Promise<void> {
    const { backup } = this.#declared;
    if (backup !== undefined) await this.#restore(backup);

    const topics = await this.#withoutRemoved(this.#declared.topics);
    await this.createTopics(topics);
    await this.#setConfigs();
    await this.#createUsers();
    await this.#createAcls();
    await this.#registerSchemas(topics.flatMap(plainSchemasOf));
    await Promise.all(topics.map((topic) => this.#seed(topic)));
    await Promise.all(topics.map((topic) => this.#warnIfDifferent(topic)));
    await this.#saveApplied();
  }

  /** Restores the backup once, and only if none of its topics exists. An interrupted restore is resumed. */
  async #restore(backup: DeclaredBackup): Promise<void> {
    const { cluster } = this.#client;
    const { expectsBrokers = false, signal } = this.#options;
    const identity = ['backup', backup.id];
    this.#applied.add(identity);
    if (this.#applied.has(identity)) return;

    // Look for unfinished topics last, so that those which another broker has just created do not count as used.
    const names = backup.topics.map(({ name }) => name);
    const { topics } = await this.#step(backup, () => cluster.metadata(names));
    const existing = topics.find(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const isUnfinished = () => this.#step(backup, () => backup.isUnfinished(cluster));
    if (existing !== undefined && !(await isUnfinished())) {
      return this.#warnKept(backup, `not restored, since ${existing.name} already exists`);
    }

    const found = new Set(topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name));
    await this.createTopics(backup.topics.filter(({ name }) => !found.has(name)));

    const restore = () => backup.restore(cluster, schemasTopicOf(this.#broker.settings), signal);
    for (let attempt = 1; ; attempt++) {
      try {
        for (const warning of await this.#step(backup, restore)) this.#logger.warn({}, `${backup.place()}: ${warning}`);
        return;
      } catch (failure) {
        if (!expectsBrokers) throw failure;
        if (!(await isUnfinished())) return;
        if (attempt === RESTORE_ATTEMPTS) throw failure;
      }
    }
  }

  /** A cluster that cannot store the list must not keep a broker from starting. */
  async #saveApplied(): Promise<void> {
    const list = { place: () => 'cannot record what the init file has created, so it returns if you remove it' };
    try {
      await this.#step(list, () => this.#applied.save(this.#client.cluster));
    } catch (failure) {
      this.#options.signal?.throwIfAborted();
      if (!(failure instanceof Error && failure.cause !== undefined)) throw failure;
      this.#logger.warn({}, failure.message);
    }
  }

  async #withoutRemoved(topics: readonly DeclaredTopic[]): Promise<DeclaredTopic[]> {
    const kept: DeclaredTopic[] = [];
    for (const topic of topics) {
      const identity = ['topic', topic.name];
      if (topic.isRecreated !== true) this.#applied.add(identity);

      if (topic.isRecreated !== true && this.#applied.has(identity) && (await this.#isMissing(topic))) {
        this.#warnRemoved(topic, `topic ${topic.name}`);
      } else kept.push(topic);
    }
    return kept;
  }

  async #isMissing(topic: DeclaredTopic): Promise<boolean> {
    const { topics } = await this.#step(topic, () => this.#client.cluster.metadata([topic.name]));
    return topics[0]!.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  async createTopics(topics: readonly (NewTopic & InitDeclaration)[]): Promise<void> {
    const create = async (topic: NewTopic): Promise<void> => {
      const [created] = await this.#client.createTopics([topic]);
      if (created!.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return;
      throwIfFailed(created!, `topic ${topic.name}`);
      this.#createdTopics.add(topic.name);
    };
    await Promise.all(topics.map((topic) => this.#step(topic, () => create(topic))));
  }

  async #warnIfDifferent(topic: DeclaredTopic): Promise<void> {
    const { name, numPartitions, configs = {} } = topic;
    if (this.#createdTopics.has(name)) return;
    const { cluster } = this.#client;
    await this.#step(topic, async () => {
      const resource = { type: ConfigResourceType.TOPIC, name };
      const described = await describeConfigs(cluster, resource, { keys: Object.keys(configs) });
      const { length } = (await cluster.topic(name)).partitions;
      const differences = [
        ...((numPartitions ?? length) === length ? [] : [`${length} partitions`]),
        ...described
          .filter((each) => each.name in configs && !isSameValue(each.value, String(configs[each.name])))
          .map((each) => `${each.name}=${each.value}`),
      ];
      if (differences.length > 0) this.#warnKept(topic, `${name} already exists with ${differences.join(', ')}`);
    });
  }

  async #setConfigs(): Promise<void> {
    const { cluster } = this.#client;
    const resource = { type: ConfigResourceType.BROKER, name: '' };
    // When a cluster is formatted, the static `min.insync.replicas` is stored as a cluster-wide dynamic config
    // (KIP-966).
    const initialMinIsr = this.#broker.settings.originals.get(MIN_ISR) ?? '1';
    for (const config of this.#declared.configs) {
      const { name, value } = config;
      // The minimum ISR is always stored, so only its value shows that the file asks for something new.
      const identity = name === MIN_ISR ? ['config', name, value] : ['config', name];
      this.#applied.add(identity);
      await this.#step(config, async () => {
        const found = (await describeConfigs(cluster, resource)).find((each) => each.name === name);
        if (found !== undefined && (found.isSensitive || isSameValue(found.value, value))) return;
        if (found === undefined || (name === MIN_ISR && found.value === initialMinIsr)) {
          if (this.#applied.has(identity)) return this.#warnRemoved(config, `the config ${name}`);
          await alterConfigs(cluster, resource, [{ name, value, configOperation: AlterConfigOp.SET }]);
        } else this.#warnKept(config, `the cluster already has ${name}=${found.value}`);
      });
    }
  }

  async #createUsers(): Promise<void> {
    const { cluster } = this.#client;
    for (const user of this.#declared.users) {
      for (const { name } of user.mechanisms) this.#applied.add(['user', user.name, name]);
      const wasApplied = ({ name }: ScramMechanism): boolean => this.#applied.has(['user', user.name, name]);

      await this.#step(user, async () => {
        const stored = new Map(scramMechanisms.map((each) => [each, this.#broker.scramCredential(each, user.name)]));
        const isMissing = [...stored.values()].every((credential) => credential === undefined);
        if (isMissing && scramMechanisms.some(wasApplied)) return this.#warnRemoved(user, `user ${user.name}`);

        // Leave the user unchanged if the password has been changed. Adding a SCRAM mechanism with the declared
        // password would make that old password valid again.
        for (const [mechanism, credential] of stored) {
          if (credential === undefined || (await isPassword(user.password, mechanism, credential))) continue;
          return this.#warnKept(user, `${user.name} already has another password`);
        }
        for (const mechanism of user.mechanisms.filter((each) => stored.get(each) === undefined)) {
          if (wasApplied(mechanism)) this.#warnRemoved(user, `the ${mechanism.name} password of ${user.name}`);
          else await setPassword(cluster, user.name, user.password, mechanism);
        }
      });
    }
  }

  async #createAcls(): Promise<void> {
    const { cluster } = this.#client;
    const { acls } = this.#declared;
    if (acls.length === 0) return;

    const existing = new Set((await this.#step(acls[0]!, () => readAcls(cluster)))?.map(aclKey));
    for (const acl of acls) {
      const missing: Acl[] = [];
      for (const rule of acl.rules) {
        const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = rule;
        const identity = ['acl', resourceType, resourceName, patternType, principal, host, operation, permissionType];
        this.#applied.add(identity);
        if (existing.has(aclKey(rule))) continue;

        if (this.#applied.has(identity)) this.#warnRemoved(acl, `an ACL of ${principal} on ${resourceName}`);
        else missing.push(rule);
      }
      if (missing.length > 0) await this.#step(acl, () => createAcls(cluster, missing.map(creationOf)));
    }
  }

  async #registerSchemas(plainSchemas: readonly DeclaredPlainSchema[]): Promise<void> {
    const { schemas, backup } = this.#declared;
    const first = schemas[0] ?? plainSchemas[0];
    if (first === undefined) return;
    const { cluster } = this.#client;
    const topic = schemasTopicOf(this.#broker.settings);
    await this.#step(first, async () => {
      const { brokers, topics } = await cluster.metadata([topic]);
      if (topics[0]!.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return;
      this.#createdTopics.add(topic);
      // The schemas topic gets at most one replica per live broker, so the first broker to start must wait for the
      // others before creating it.
      const wanted = Number(this.#broker.settings.text('default.replication.factor'));
      if (brokers.length >= wanted) return;
      const why = `default.replication.factor is ${wanted}, but the number of live brokers is ${brokers.length}`;
      throw new KafkaError('INVALID_REPLICATION_FACTOR', why);
    });
    const [registry, { registerAfterRestore, registerIfMissing, saveIfMissing }] = await Promise.all([
      this.#registry.load(),
      import('./declared-schemas.ts'),
    ]);
    const versions = new Map<string, number>();
    await this.#unlessOffline(topic, async () => {
      for (const [at, schema] of schemas.entries()) {
        const version = (versions.get(schema.subject) ?? 0) + 1;
        versions.set(schema.subject, version);
        const identity = ['schema', schema.subject, version];
        const wasApplied = this.#applied.has(identity);
        const outcome = await this.#step(schema, () =>
          backup === undefined || wasApplied
            ? registerIfMissing(registry, cluster, schema, version, wasApplied)
            : registerAfterRestore(registry, cluster, schema, schemas.slice(at + 1)),
        );
        this.#applied.add(identity);

        const name = `version ${version} of ${schema.subject}`;
        if (outcome === 'different') this.#warnKept(schema, `${name} is a different schema`);
        if (outcome === 'removed') this.#warnRemoved(schema, name);
      }

      for (const plain of plainSchemas) {
        const identity = ['plain schema', plain.topic, plain.part];
        const wasApplied = this.#applied.has(identity) && !this.#createdTopics.has(plain.topic);
        const outcome = await this.#step(plain, () => saveIfMissing(registry, cluster, plain, wasApplied));
        if (outcome instanceof Error) this.#warnKept(plain, outcome.message);
        else this.#applied.add(identity);

        const name = `the plain schema of the ${plain.part}s of ${plain.topic}`;
        if (outcome === 'different') this.#warnKept(plain, `${name} is a different one`);
        if (outcome === 'removed') this.#warnRemoved(plain, name);
      }
    });
  }

  async #seed(topic: DeclaredTopic): Promise<void> {
    if (topic.records.length === 0) return;
    // An empty topic that someone has created in place of the seeded one stays empty.
    const identity = ['records', topic.name, topic.records.length];
    if (this.#applied.has(identity) && !this.#createdTopics.has(topic.name)) return this.#applied.add(identity);

    for (const note of topic.notes) this.#logger.warn({}, `${topic.place('recordsFile')}: ${note}`);
    const records = { place: () => topic.place('records') };
    const seed = () =>
      seedRecords(
        this.#client.cluster,
        topic,
        this.#declared.backup?.endOffsets(topic.name) ?? [],
        () => this.#encode(topic),
        () => this.#keepOldRecords(topic),
      );
    try {
      await this.#unlessOffline(topic.name, async () => {
        await this.#step(records, seed);
        this.#applied.add(identity);
      });
    } catch (failure) {
      // A topic that already existed may reject the records, for example because it is a read-only mirror or is
      // configured differently. Only log a warning, so that the broker can still restart.
      if (!(failure instanceof InitError) || this.#createdTopics.has(topic.name)) throw failure;
      this.#logger.warn({}, `${failure.message}; skipped, since ${topic.name} already existed`);
    }
  }

  /** Turns off a default retention that would delete the seed records at once. A declared retention keeps its meaning. */
  async #keepOldRecords({ name, records, configs = {} }: DeclaredTopic): Promise<void> {
    const { cluster } = this.#client;
    const ageMs = cluster.ports.clock.now() - records.oldestTimestamp;
    if (ageMs <= 0 || Number(configs[RETENTION] ?? -1) >= 0 || ageMs <= (await maxRecordAgeMs(cluster, name))) return;

    const resource = { type: ConfigResourceType.TOPIC, name };
    const [retention] = await describeConfigs(cluster, resource, { keys: [RETENTION] });
    if (retention?.configSource === ConfigSource.TOPIC_CONFIG) {
      // Another broker may just have turned it off.
      if (retention.value === '-1') return;
      const fix = shellCommand`samsa config set topic ${name} retention.ms=-1`;
      throw new KafkaError(
        'INVALID_TIMESTAMP',
        `the retention of ${name} would delete them; run \`${fix}\` and restart`,
      );
    }

    await alterConfigs(cluster, resource, [{ name: RETENTION, value: '-1', configOperation: AlterConfigOp.SET }]);
    this.#logger.info(
      {},
      `set retention.ms=-1 for ${name}, because the default retention would delete its seed records`,
    );
  }

  async *#encode(topic: DeclaredTopic): AsyncGenerator<readonly Message[]> {
    const { cluster } = this.#client;
    const { encode } = await this.#registry.codec(cluster, { task: { owner: 'init' } }).encoder(topic.name, topic);
    for (const { start, records } of topic.records.groups()) {
      // A large file must not keep the broker from sending heartbeats.
      if (start > 0) await nextIteration(cluster.ports.clock);

      const where = (at: number): string => `records[${start + at}].`;
      yield await encode(records, { maxBytes: 2 ** 31, where, conversion: topic.conversion });
    }
  }

  /**
   * Runs `work`, but only logs a warning if it fails because an existing topic has an offline partition. An offline
   * partition must not prevent a broker from restarting.
   */
  async #unlessOffline(topic: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (failure) {
      if (!(failure instanceof Error && isTransientFailure(failure.cause)) || this.#createdTopics.has(topic)) {
        throw failure;
      }
      this.#logger.warn({}, `${failure.message}; skipped until the next start, since ${topic} is unavailable`);
    }
  }

  /** Retries idempotent work while the cluster is forming, and prefixes errors with the location of the declaration. */
  #step<T>({ place }: InitDeclaration, work: () => Promise<T>): Promise<T> {
    const { clock } = this.#client.cluster.ports;
    const { expectsBrokers = false, signal } = this.#options;
    const startedMs = clock.monotonic();
    let isLogged = false;
    const backoffMs = (cause: unknown, retries: number): number => {
      signal?.throwIfAborted();
      const isTransient = isTransientFailure(cause);
      if (!(cause instanceof KafkaError || cause instanceof RegistryError || isTransient)) throw cause;
      const error = cause instanceof KafkaError ? cause.error : '';
      const message = `${place()}: ${cause instanceof Error ? cause.message : cause}`;
      const lacksBrokers = expectsBrokers && error === 'INVALID_REPLICATION_FACTOR';
      if (!isTransient && !lacksBrokers) throw new InitError(message + adviceFor(error), { cause });
      const waitedMs = clock.monotonic() - startedMs;
      const isOver = waitedMs >= (lacksBrokers ? BROKERS_TIMEOUT_MS : LEADERS_TIMEOUT_MS);
      if (isOver || this.#client.cluster.isClosed) throw new Error(message, { cause });
      if (!isLogged && (lacksBrokers || waitedMs >= TROUBLE_AFTER_MS)) {
        isLogged = true;
        this.#logger.info({}, `waiting for other brokers: ${message}`);
      }
      return exponentialBackoff(5, MAX_BACKOFF_MS, retries);
    };
    return retry(clock, work, backoffMs, signal);
  }

  #warnRemoved({ place }: InitDeclaration, what: string): void {
    this.#logger.warn(
      {},
      `${place()}: ${what} has been removed since an earlier start, and stays removed. Take it out of the file, or create it yourself; ${offSwitch('init-once')}`,
    );
  }

  #warnKept({ place }: InitDeclaration, difference: string): void {
    this.#logger.warn(
      {},
      `${place()}: ${difference}; leaving it unchanged, because declared state never modifies existing resources`,
    );
  }
}

function plainSchemasOf(topic: DeclaredTopic): DeclaredPlainSchema[] {
  return PARTS.flatMap((part) => {
    const given = topic[`${part}Schema`];
    if (given === undefined || !('files' in given || given.plain === true)) return [];
    const choice = 'files' in given ? given : { ...given, subject: given.subject! };
    return { place: () => topic.place(`${part}Schema`), topic: topic.name, part, choice };
  });
}

async function isPassword(password: string, mechanism: ScramMechanism, stored: StoredPassword): Promise<boolean> {
  const salted = await saltPasswordAsync(mechanism, password, stored.salt, stored.iterations);
  return serverKeysOf(mechanism, salted).storedKey.equals(stored.storedKey);
}

function adviceFor(error: string): string {
  if (error.endsWith('_AUTHORIZATION_FAILED')) return `; ${SUPER_USER_ADVICE}`;
  const isTooLarge = error === 'MESSAGE_TOO_LARGE' || error === 'RECORD_LIST_TOO_LARGE';
  return isTooLarge
    ? "; seed records are written in batches of up to 512 KiB, so raise the topic's max.message.bytes"
    : '';
}

/** The broker normalizes lists and numbers: `compact, delete` becomes `compact,delete`, and `1` may become `1.0`. */
function isSameValue(stored: string | null, declared: string): boolean {
  return stored?.replaceAll(' ', '') === declared.replaceAll(' ', '') || Number(stored) === Number(declared);
}
