import { ConfigResourceType, LeaderRecoveryState } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { brokerClaimOf } from '../../../protocol/samsa/client-ids.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import { type BrokerConnection, BrokerSessions } from './broker-sessions.ts';
import { inBatches } from './control/batches.ts';
import { checkRegistration, fenceBroker, registerBroker, unregisterBroker } from './control/broker-control.ts';
import { brokerHeartbeat } from './control/broker-heartbeat.ts';
import { initialConfigs } from './control/config-control.ts';
import {
  ATOMIC,
  type Decision,
  type DecisionPorts,
  NON_ATOMIC,
  RecordWriter,
  tooManyRecords,
  USER_ATOMIC,
  type WriteMode,
} from './control/decision.ts';
import { type FeatureUpdates, updateFeatures } from './control/feature-control.ts';
import { followingChanges } from './control/growing-topics.ts';
import { LastCopies } from './control/last-copies.ts';
import { electPreferredLeaders, electUncleanLeaders } from './control/leader-election.ts';
import { fenceMirrorCoordinator } from './control/mirror-control.ts';
import { assertPartitionInvariants } from './control/partition-invariants.ts';
import { expiredTokens } from './control/token-control.ts';
import { UncleanRecovery } from './control/unclean-recovery.ts';
import { replaceUnreachableLeaders, unreachableBrokers } from './control/unreachable-leaders.ts';
import type { ControllerConfig } from './controller-config.ts';
import type {
  BrokerHeartbeatReply,
  BrokerHeartbeatRequest,
  BrokerRegistrationRequest,
  ControllerRegistrationRequest,
} from './controller-requests.ts';
import { ElectionLog } from './election-log.ts';
import { METADATA_VERSION, MetadataVersion, supportedFeatures } from './features.ts';
import type { Endpoint, MetadataDelta, MetadataImage } from './image/image.ts';
import { ImageBuilder } from './image/image-builder.ts';
import { decodeRecord, type MetadataRecord } from './image/records.ts';
import type { MetadataLoader } from './metadata-loader.ts';

/**
 * How long a newly active controller waits for heartbeats before it checks whether brokers went down with the previous
 * controller.
 */
const FIRST_HEARTBEATS_MS = 100;

export interface QuorumControllerOptions {
  readonly raft: KRaftNode;
  readonly loader: MetadataLoader;
  readonly config: ControllerConfig;
  /** The addresses of this controller. */
  readonly endpoints: () => readonly Endpoint[];
  /** Whether the broker process at these endpoints has definitely exited. */
  readonly hasEnded: (broker: readonly Endpoint[]) => Promise<boolean>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * The active controller. For each operation, it computes records from its in-memory state, appends and replays them in
 * the same event loop iteration, and responds once they are committed. Each operation therefore sees the effects of all
 * earlier ones, whether or not they are committed yet.
 * The controller never waits for image listeners. If an append fails, the controller reverts to the last committed
 * image and stops.
 * Each request resolves once its records are committed, so a broker must wait for its own image to include them before
 * it responds. Errors for individual items are in the response. If the whole request fails, it rejects with a
 * `KafkaError` such as NOT_CONTROLLER or KAFKA_STORAGE_ERROR.
 */
export class QuorumController {
  readonly #options: QuorumControllerOptions;
  readonly #raft: KRaftNode;
  readonly #loader: MetadataLoader;
  /** The latest metadata, including uncommitted records. */
  #state: MetadataImage;
  readonly #sessions: BrokerSessions;
  readonly #recovery: UncleanRecovery;
  readonly #lastCopies: LastCopies;
  readonly #ports: DecisionPorts;
  readonly #tasks: BackgroundTasks;
  readonly #incarnationId: string;
  /** Whether the log has been idle, with no records appended, since the task that writes a NoOpRecord last ran. */
  #isIdle = true;
  /** True from `activate` until leadership is lost. */
  #isActive = false;
  #uncleanElections = 0;
  #electionLog: ElectionLog | undefined;

  constructor(options: QuorumControllerOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#loader = options.loader;
    this.#state = options.loader.image;
    const { clock, logger, raft, config } = options;
    this.#sessions = new BrokerSessions({
      clock,
      timeoutMs: config.brokerSessionTimeoutMs,
      localBrokerId: raft.nodeId,
      onDisconnect: (brokerId) => this.#checkProcess(brokerId),
    });
    this.#lastCopies = new LastCopies(config.keepsLastCopies);
    this.#recovery = new UncleanRecovery(logger);
    this.#ports = {
      ...options,
      chooseUncleanLeader: (...args) => this.#recovery.bestAvailable(...args),
      mayRemove: this.#lastCopies.mayRemove,
    };
    this.#tasks = new BackgroundTasks(clock, logger);
    this.#incarnationId = randomUuid(options.random);
  }

  get uncleanElections(): number {
    return this.#uncleanElections;
  }

  /**
   * Activates this controller: aborts any open transaction, writes a new cluster's bootstrap records, and registers the
   * controller. Resolves when these records are committed.
   */
  async activate(bootstrap: readonly Buffer[]): Promise<void> {
    this.#isActive = true;
    this.#lastCopies.clear();
    this.#electionLog = new ElectionLog(this.#options.clock, this.#options.logger, this.#recovery);
    this.#state = this.#loader.committedImage();
    if (this.#loader.isInTransaction) {
      this.#append([new RecordWriter(this.#state).write('AbortTransactionRecord', { reason: 'Controller failover' })]);
    }
    if (!this.#state.features.has(METADATA_VERSION)) this.#bootstrap(bootstrap.map(decodeRecord));
    this.#register();
    this.#sessions.begin([...this.#state.brokers.values()].filter(({ fenced }) => !fenced).map(({ id }) => id));
    // The previous controller's process may also have been running a broker, so check whether any voter's process has
    // exited.
    for (const { voterId } of this.#raft.voters) this.#checkProcess(voterId);
    const { epoch } = this.#raft;
    await this.#raft.committed();
    if (this.#isActive && this.#raft.epoch === epoch) this.#startTasks();
  }

  /**
   * Returns the request to register this controller, or undefined if `image` already contains the registration or
   * metadata.version does not support it.
   */
  missingRegistration({ features, controllers }: MetadataImage): ControllerRegistrationRequest | undefined {
    const { nodeId } = this.#raft;
    if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.CONTROLLER_REGISTRATION) return undefined;
    if (controllers.get(nodeId)?.incarnationId === this.#incarnationId) return undefined;
    return {
      controllerId: nodeId,
      incarnationId: this.#incarnationId,
      zkMigrationReady: false,
      endPoints: this.#options.endpoints(),
      features: supportedFeatures,
    };
  }

  #register(): void {
    const registration = this.missingRegistration(this.#state);
    if (registration === undefined) return;
    this.#append([new RecordWriter(this.#state).write('RegisterControllerRecord', registration)]);
  }

  /** Stops periodic tasks. */
  close(): void {
    this.#isActive = false;
    this.#tasks.stop();
  }

  #startTasks(): void {
    this.#tasks.stop();
    const { brokerSessionTimeoutMs, metadataMaxIdleIntervalMs } = this.#options.config;
    const { leaderImbalanceCheckIntervalMs, uncleanLeaderElectionIntervalMs } = this.#options.config;
    // As in Kafka, check for expired broker sessions eight times per session timeout.
    this.#tasks.every(
      Math.max(1, brokerSessionTimeoutMs / 8),
      'fencing brokers with expired sessions',
      () => this.#fenceSilentBrokers(),
      FIRST_HEARTBEATS_MS,
    );
    if (leaderImbalanceCheckIntervalMs !== null) {
      this.#tasks.every(leaderImbalanceCheckIntervalMs, 'electing preferred leaders', () =>
        this.#electInRounds((state, config) =>
          electPreferredLeaders(state, config, unreachableBrokers(state, this.#sessions.unreachableReports(state))),
        ),
      );
    }
    this.#tasks.every(uncleanLeaderElectionIntervalMs, 'electing leaders for offline partitions', () =>
      this.#electInRounds(electUncleanLeaders),
    );
    const { delegationTokenSecretKey, delegationTokenExpiryCheckIntervalMs: intervalMs } = this.#options.config;
    if (delegationTokenSecretKey !== null) {
      this.#tasks.every(intervalMs, 'expiring delegation tokens', () => this.#expireTokens());
    }
    if (metadataMaxIdleIntervalMs > 0) {
      this.#tasks.every(metadataMaxIdleIntervalMs, 'writing a record while idle', () => this.#writeNoOp());
    }
  }

  async #fenceSilentBrokers(): Promise<void> {
    const silent = [...this.#state.brokers.values()].filter(
      ({ id, fenced }) => !fenced && id !== this.#raft.nodeId && !this.#sessions.isValid(id),
    );
    // Fence brokers one at a time, so that leadership is never moved to another broker that is being fenced in the same
    // step.
    const fencing = silent.map(({ id, epoch }) =>
      this.write((state) => {
        this.#options.logger.warn({ brokerId: id, brokerEpoch: epoch }, 'fencing a broker: its session timed out');
        return { records: fenceBroker(state, this.#options.config, id), response: null, writing: NON_ATOMIC };
      }),
    );
    await Promise.all(fencing);
    for (const { id, fenced } of this.#state.brokers.values()) if (!fenced) this.#checkProcess(id);
  }

  #checkProcess(brokerId: number): void {
    this.#tasks.start('fencing a broker whose process has exited', () => this.#fenceIfEnded(brokerId));
  }

  /**
   * Fences a broker without waiting for its session to expire, if it has no connection to this controller and its
   * process has exited (ADR 0034).
   */
  async #fenceIfEnded(brokerId: number): Promise<void> {
    const before = this.#state.brokers.get(brokerId);
    if (!this.#isActive || before === undefined || this.#sessions.isConnected(brokerId)) return;
    if (!(await this.#options.hasEnded(before.endpoints)) || !this.#isActive) return;
    await this.write((state) => {
      const broker = state.brokers.get(brokerId);
      const isBack = broker?.incarnationId !== before.incarnationId || this.#sessions.isConnected(brokerId);
      if (isBack) return { records: [], response: null };
      this.#sessions.end(brokerId);
      if (broker.fenced) return { records: [], response: null };
      this.#options.logger.warn({ brokerId, brokerEpoch: broker.epoch }, 'fencing a broker: its process has exited');
      return { records: fenceBroker(state, this.#options.config, brokerId), response: null, writing: NON_ATOMIC };
    });
  }

  /**
   * Runs leader elections in rounds. Each round is a separate write, so that other controller operations can run in
   * between.
   */
  async #electInRounds(round: typeof electUncleanLeaders): Promise<void> {
    while (await this.write((state, { config }) => round(state, config)));
  }

  async #expireTokens(): Promise<void> {
    const nowMs = this.#options.clock.now();
    if (expiredTokens(this.#state, nowMs).length === 0) return;
    await this.write((state) => ({ records: expiredTokens(state, nowMs), response: null, writing: ATOMIC }));
  }

  async #writeNoOp(): Promise<void> {
    const wasIdle = this.#isIdle;
    this.#isIdle = true;
    if (!wasIdle) return;
    await this.write((state) => ({ records: [new RecordWriter(state).write('NoOpRecord', {})], response: null }));
    this.#isIdle = true;
  }

  /** If any update is invalid, nothing is changed and the promise rejects with INVALID_UPDATE_VERSION. */
  async updateFeatures(updates: FeatureUpdates): Promise<null> {
    const { minInsyncReplicas } = this.#options.config;
    await this.write((state) => {
      const { nodeId, kraftVersion, voters } = this.#raft;
      const voterIds = voters.map(({ voterId }) => voterId);
      const decision = updateFeatures(state, { nodeId, kraftVersion, voterIds, minInsyncReplicas }, updates);
      if (decision.response.upgradesQuorum) this.#raft.upgradeVersion();
      return decision;
    });
    if (this.#isActive) {
      this.#register();
      await this.#raft.committed();
    }
    return null;
  }

  unregisterBroker(brokerId: number): Promise<null> {
    return this.write((state) => {
      const decision = unregisterBroker(state, this.#options.config, brokerId);
      this.#sessions.end(brokerId);
      return decision;
    });
  }

  registerBroker(request: BrokerRegistrationRequest): Promise<{ readonly brokerEpoch: number }> {
    const { brokerId, incarnationId } = request;
    const { config } = this.#options;
    return this.write((state) => {
      let { nextOffset } = this.#raft;
      const existing = state.brokers.get(brokerId);
      // A process locks its log directories while it uses them. If a new process registers the same directories, the
      // previous one must therefore have exited.
      const hasPassed = existing?.directories.some((id) => request.directories.includes(id)) === true;
      const hasSession = this.#sessions.isValid(brokerId) && (this.#sessions.isConnected(brokerId) || !hasPassed);
      const isNewIncarnation = existing?.incarnationId !== incarnationId;
      if (existing !== undefined && isNewIncarnation && !existing.fenced) {
        // If this controller has no session for the broker, the broker's previous process is known to have exited, so
        // fence the old registration now. Kafka would wait for the session to expire.
        checkRegistration(state, request, hasSession);
        this.#append(fenceBroker(state, config, brokerId), NON_ATOMIC);
        state = this.#state;
        nextOffset = this.#raft.nextOffset;
      }
      const decision = registerBroker(state, config, request, { brokerEpoch: nextOffset, hasSession });
      this.#sessions.registered(brokerId, nextOffset + decision.records.length - 1, isNewIncarnation);
      return decision;
    });
  }

  /** @param connection lets the controller detect early that the broker's process has exited */
  brokerHeartbeat(request: BrokerHeartbeatRequest, connection?: BrokerConnection): Promise<BrokerHeartbeatReply> {
    const { brokerId, brokerEpoch, unreachableBrokers: reported = [] } = request;
    const reply = this.write((state) => {
      const { nextOffset } = this.#raft;
      const decision = brokerHeartbeat(state, this.#options.config, request, {
        registrationOffset: this.#sessions.registrationOffset(brokerId) ?? brokerEpoch,
        shutdownOffset: this.#sessions.shutdownOffset(brokerId),
        lowestActiveOffset: this.#lowestActiveOffset(),
        previousOffset: this.#sessions.metadataOffset(brokerId),
      });
      const { response, records } = decision;
      if (response.shouldShutDown) {
        this.#sessions.end(brokerId);
      } else {
        this.#sessions.recordHeartbeat(request, response, nextOffset + records.length - 1);
        if (connection !== undefined) this.#sessions.connected(brokerId, connection);
      }
      // Append the heartbeat's records first. They may unfence the broker, which unclean recovery can then elect as a
      // leader.
      this.#recovery.note(request);
      this.#append(this.#recovery.markLossless(state, records), NON_ATOMIC);
      this.#append(this.#lastCopies.heartbeat(this.#state, this.#options.config, request), NON_ATOMIC);
      return { ...decision, records: this.#recovery.heartbeat(this.#state, this.#options.config, request) };
    });
    if (reported.length > 0 && this.#isActive) {
      this.#tasks.start('replacing unreachable leaders', () => this.#replaceUnreachableLeaders());
    }
    return reply;
  }

  async #replaceUnreachableLeaders(): Promise<void> {
    const { config, logger } = this.#options;
    const reports = this.#sessions.unreachableReports(this.#state);
    const replaced = replaceUnreachableLeaders(this.#state, config, reports);
    if (replaced.size === 0) return;
    for (const [brokerId, { length: partitions }] of replaced) {
      logger.warn(
        { brokerId, reportedBy: reports.get(brokerId), partitions },
        'moving leadership off a broker that its followers cannot reach; check its network and advertised.listeners',
      );
    }
    await this.write(() => ({ records: [...replaced.values()].flat(), response: null, writing: NON_ATOMIC }));
  }

  #lowestActiveOffset(): number {
    const { nodeId } = this.#raft;
    const active = [...this.#state.brokers.values()].filter(
      ({ id, fenced }) => !fenced && this.#sessions.shutdownOffset(id) === undefined,
    );
    return Math.min(
      ...active.map(({ id }) => (id === nodeId ? this.#loader.image.offset : this.#sessions.metadataOffset(id))),
    );
  }

  /** Reverts to the committed state after a log failure or loss of leadership. */
  revert(): void {
    this.#isActive = false;
    this.#tasks.stop();
    this.#state = this.#loader.committedImage();
  }

  /**
   * Replaces the controller's state with the published image if both are at the same offset, so that only one copy of
   * the metadata stays in memory.
   */
  published(image: MetadataImage): void {
    if (this.#state.offset === image.offset) this.#state = image;
  }

  /**
   * Runs `decide` on the latest state, including uncommitted changes, and writes the resulting records.
   * @param clientId the sender of a request that mirrors use, for `fenceMirrorCoordinator`
   */
  async write<T>(decide: (state: MetadataImage, ports: DecisionPorts) => Decision<T>, clientId = ''): Promise<T> {
    if (!this.#isActive || !this.#raft.isLeader) {
      throw new KafkaError('NOT_CONTROLLER', 'this node is not the active controller');
    }
    fenceMirrorCoordinator(this.#state, brokerClaimOf(clientId), this.#raft.nodeId);
    const { records, response, writing = USER_ATOMIC } = decide(this.#state, this.#ports);
    if (records.length > writing.maxRecords) throw tooManyRecords(writing.maxRecords);
    this.#append(records, writing);
    // Wait for the commit even if this operation wrote no records, because the response may depend on changes that are
    // not committed yet.
    await this.#raft.committed();
    return response;
  }

  #append(decided: readonly MetadataRecord[], { isAtomic }: WriteMode = ATOMIC): void {
    if (decided.length === 0) return;
    this.#isIdle = false;
    const changed = this.#replay(this.#state, decided);
    const following = followingChanges(changed.image, changed.delta, this.#options.config);
    const followed = following.length === 0 ? undefined : this.#replay(changed.image, following);
    const { image } = followed ?? changed;
    let offset = this.#state.offset;
    const records = [...decided, ...following];
    this.#uncleanElections += records.filter(isUncleanElection).length;
    for (const batch of inBatches(records, this.#state, isAtomic)) {
      offset = this.#raft.append(batch.map(({ frame }) => frame)).lastOffset;
    }
    this.#state = { ...image, offset };
    this.#logOnCommit(changed.delta);
    if (followed !== undefined) this.#logOnCommit(followed.delta);
  }

  #logOnCommit(delta: MetadataDelta): void {
    if (delta.topics.size === 0) return;
    const electionLog = this.#electionLog;
    // Ignore a failed commit here, because the operation's caller reports it.
    this.#raft.committed().then(
      () => electionLog?.committed(delta),
      () => {},
    );
  }

  #replay(from: MetadataImage, records: readonly MetadataRecord[]): ReturnType<ImageBuilder['build']> {
    const { epoch, nodeId } = this.#raft;
    const builder = new ImageBuilder(from);
    for (const record of records) builder.replay(record);
    const built = builder.build({ offset: from.offset, epoch, controllerId: nodeId });
    assertPartitionInvariants(built.image, built.delta);
    return built;
  }

  #bootstrap(features: readonly MetadataRecord[]): void {
    const builder = new ImageBuilder(this.#state);
    for (const feature of features) builder.replay(feature);
    const { image } = builder.build(this.#state);
    const writer = new RecordWriter(image);
    const records: MetadataRecord[] = [...features];
    for (const [name, value] of initialConfigs(image, this.#options.config)) {
      records.push(
        writer.write('ConfigRecord', { resourceType: ConfigResourceType.BROKER, resourceName: '', name, value }),
      );
    }
    if (writer.metadataVersion >= MetadataVersion.TRANSACTIONS) {
      records.unshift(writer.write('BeginTransactionRecord', { name: 'Bootstrap records' }));
      records.push(writer.write('EndTransactionRecord', {}));
    }
    this.#append(records);
  }
}

function isUncleanElection(record: MetadataRecord): boolean {
  return record.type === 'PartitionChangeRecord' && record.value.leaderRecoveryState === LeaderRecoveryState.RECOVERING;
}
