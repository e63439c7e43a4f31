import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { DERIVED_MIN_ISR_FEATURE } from '../../../protocol/samsa/features.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { retry } from '../../common/async/retry.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import { NO_BROKER_EPOCH } from '../log/directories/clean-shutdown.ts';
import type { Peer } from '../raft/messages.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest, BrokerRegistrationRequest } from './controller-requests.ts';
import { METADATA_VERSION, MetadataVersion, supportedFeatures } from './features.ts';
import type { Endpoint, MetadataImage } from './image/image.ts';
import type { LogEnd } from './log-ends.ts';
import type { MetadataNode } from './metadata-node.ts';
import type { QuorumController } from './quorum-controller.ts';

type HeartbeatResult = Pick<BrokerHeartbeatReply, 'isFenced' | 'shouldShutDown'>;

export interface BrokerLifecycleOptions {
  readonly metadata: MetadataNode;
  /**
   * The connection to the active controller. It must not be shared with slow requests, because a broker whose
   * heartbeats are delayed gets fenced.
   */
  readonly controller: Pick<QuorumController, 'registerBroker'> & {
    brokerHeartbeat(request: () => BrokerHeartbeatRequest): Promise<HeartbeatResult>;
    heartbeatTo(voter: Peer, request: BrokerHeartbeatRequest): Promise<HeartbeatResult>;
  };
  /** `broker.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number;
  /** `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  /** `initial.broker.registration.timeout.ms`. */
  readonly registrationTimeoutMs: number;
  /** Whether the static configuration lets this broker derive the minimum ISR, which the controller must know. */
  readonly derivesMinIsr?: boolean;
  /** Whether a log directory is cordoned, meaning that no new replicas may be placed in it. */
  readonly isCordoned: (logDir: string) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface BrokerIdentity {
  /** The advertised endpoints, with the ports that were actually bound. */
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | null;
  /** The online log directories. */
  readonly logDirs: readonly string[];
  /** Returns the log end positions of the partitions that have no leader. They are sent with each heartbeat. */
  readonly logEnds?: () => readonly LogEnd[];
  /** Returns the replicas that lack their oldest segments, which are also sent with each heartbeat. */
  readonly missingHeads?: () => BrokerHeartbeatRequest['missingHeads'];
}

/** The timeout for a controlled shutdown, which matches the one in Kafka's `BrokerServer.shutdown`. */
const CONTROLLED_SHUTDOWN_MS = 300_000;
const RETRIABLE_ERRORS: readonly ErrorName[] = [
  'DUPLICATE_BROKER_REGISTRATION',
  'REQUEST_TIMED_OUT',
  // The controller returns this error while it is still loading the ACLs.
  'UNKNOWN_SERVER_ERROR',
];
/** The heartbeat interval while the broker waits to be unfenced or to finish a controlled shutdown. */
const FAST_HEARTBEAT_MS = 50;

/**
 * Manages the broker's lifecycle (KIP-631): the broker registers, sends heartbeats, is unfenced once it has caught up
 * on metadata, and may shut down once other brokers lead its partitions. See Kafka's `BrokerLifecycleManager`.
 */
export class BrokerLifecycle {
  /** Returns the IDs of the partition leaders that this broker cannot reach. Called for each heartbeat. */
  unreachableBrokers: () => readonly number[] = () => [];
  readonly #options: BrokerLifecycleOptions;
  #epoch = -1;
  #previousEpoch: number;
  #registration: BrokerRegistrationRequest | undefined;
  #logEnds: BrokerIdentity['logEnds'];
  #missingHeads: BrokerIdentity['missingHeads'];
  #wantFence = (): boolean => true;
  #wantShutDown = false;
  #offlineDirectories: readonly string[] = [];
  /** Only one heartbeat is sent at a time, so that the controller receives them in order. */
  readonly #heartbeats = new Mutex();
  #timer: Timer | undefined;
  #sessionEndMs = Number.NEGATIVE_INFINITY;
  #isOver = false;

  constructor(options: BrokerLifecycleOptions) {
    this.#options = options;
    this.#previousEpoch = options.metadata.previousBrokerEpoch;
  }

  /** The broker epoch, or −1 before registration. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether the controller may have fenced this broker, and so given its partitions to other leaders. */
  get mayBeFenced(): boolean {
    return this.#options.clock.monotonic() >= this.#sessionEndMs;
  }

  /**
   * The epoch to write to `.kafka_cleanshutdown` and `.disk-session`: the current broker epoch, or the previous one
   * before registration.
   */
  get epochForCleanStop(): number {
    return this.#epoch >= 0 ? this.#epoch : this.#previousEpoch;
  }

  /**
   * Call this with the outcome of log recovery, before `register`. If the previous process was killed but no records
   * were lost, the broker reports a clean shutdown, so that its replicas stay eligible for leadership. If records were
   * lost, it reports an unclean shutdown, so that its replicas cannot become leaders until they catch up (ADR 0089).
   */
  recovered(logs: { readonly haveLostRecords: boolean; readonly epochBeforeKill: number }): void {
    if (logs.haveLostRecords) this.#previousEpoch = NO_BROKER_EPOCH;
    else if (this.#previousEpoch === NO_BROKER_EPOCH) this.#previousEpoch = logs.epochBeforeKill;
  }

  /**
   * Registers the broker as fenced, and resolves when the local metadata contains the registration. By then, the
   * partitions it used to lead either have new leaders or remain leaderless until `unfence`.
   */
  async register({ endpoints, rack, logDirs, logEnds, missingHeads }: BrokerIdentity): Promise<void> {
    const { metadata, random } = this.#options;
    const { nodeId, clusterId, directoryIds } = metadata;
    const registration: BrokerRegistrationRequest = {
      brokerId: nodeId,
      clusterId,
      endpoints,
      rack,
      previousBrokerEpoch: this.#previousEpoch,
      incarnationId: randomUuid(random),
      features: this.#options.derivesMinIsr ? [...supportedFeatures, DERIVED_MIN_ISR_FEATURE] : supportedFeatures,
      directories: logDirs.map((path) => directoryIds.get(path)!),
    };
    this.#epoch = await this.#register(registration);
    this.#registration = registration;
    this.#logEnds = logEnds;
    this.#missingHeads = missingHeads;
    this.#beatLater();
    // Send a heartbeat immediately, because a new controller does not know which brokers are alive.
    metadata.onControllerChange(() => this.#beatLater(0));
    await metadata.addListener((image) => {
      this.#registerDirectories(image);
      this.#expediteOtherShutdowns(image);
    });
    await metadata.applied(({ brokers }) => brokers.get(nodeId)?.epoch === this.#epoch);
  }

  /**
   * Resolves when the broker is unfenced and the local metadata listeners have applied the resulting leader changes.
   */
  async unfence(): Promise<void> {
    const { metadata } = this.#options;
    this.#wantFence = () => false;
    while ((await this.#heartbeatWithRetry()).isFenced) await sleep(this.#options.clock, FAST_HEARTBEAT_MS);
    await metadata.applied(({ brokers }) => brokers.get(metadata.nodeId)?.fenced !== true);
  }

  /**
   * Asks one voter to fence this broker, and resolves to whether it has. All later heartbeats ask for the same, until
   * `withdrawFencingRequest`. Rejects with NOT_CONTROLLER unless the voter is the active controller.
   * @param isStillWanted called for each heartbeat, so that the request can end at any moment
   */
  async requestFencing(voter: Peer, isStillWanted: () => boolean): Promise<boolean> {
    this.#wantFence = isStillWanted;
    this.#sessionEndMs = Number.NEGATIVE_INFINITY;
    // Do not wait for an earlier heartbeat, which may be retrying at a controller that has resigned.
    const { isFenced } = await this.#options.controller.heartbeatTo(voter, this.#heartbeatRequest());
    return isFenced;
  }

  /** Lets the controller unfence this broker again. */
  withdrawFencingRequest(): void {
    this.#wantFence = () => false;
    this.#beatLater(0);
  }

  /**
   * Reports the log directories that have failed since the broker registered, and resolves once the controller has
   * acknowledged the report.
   */
  async reportOfflineDirectories(logDirs: readonly string[]): Promise<void> {
    this.#offlineDirectories = logDirs.flatMap((path) => this.#options.metadata.directoryIds.get(path) ?? []);
    await this.#heartbeatWithRetry();
  }

  /**
   * Sends a heartbeat immediately. Resolves to true if the broker could reach all of its partition leaders when it sent
   * the heartbeat.
   */
  async renewSession(): Promise<boolean> {
    const reachesAll = this.unreachableBrokers().length === 0;
    await this.#heartbeatWithRetry();
    return reachesAll;
  }

  /**
   * Performs a controlled shutdown, which moves partition leadership to other brokers, if there are any, and fences
   * this broker. Resolves when the broker may stop, or after five minutes.
   */
  async shutDown(): Promise<void> {
    const { metadata } = this.#options;
    // A broker that was unregistered while running does not lead any partitions, so it can skip the controlled
    // shutdown.
    const isRegistered = this.#epoch >= 0 && metadata.image().brokers.get(metadata.nodeId)?.epoch === this.#epoch;
    try {
      if (isRegistered && !this.#isOver) await this.#controlledShutdown();
    } catch (failure) {
      if (!isError(failure, 'BROKER_NOT_AVAILABLE') && !isError(failure, 'REQUEST_TIMED_OUT')) throw failure;
      this.#options.logger.info({}, `stopping without a controlled shutdown: ${failure.message}`);
    } finally {
      this.close();
    }
    await metadata.caughtUp();
  }

  close(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  async #controlledShutdown(): Promise<void> {
    const { clock, logger } = this.#options;
    const deadlineMs = clock.monotonic() + CONTROLLED_SHUTDOWN_MS;
    this.#wantShutDown = true;
    // Send the second heartbeat immediately: in a single-broker cluster it completes the shutdown.
    for (let sent = 1; !(await this.#beat()).shouldShutDown; sent++) {
      if (clock.monotonic() >= deadlineMs) {
        const waited = `${CONTROLLED_SHUTDOWN_MS / 1000} s`;
        logger.warn({}, `other brokers did not take over all partitions within ${waited}; stopping anyway`);
        return;
      }
      if (sent > 1) await sleep(this.#options.clock, FAST_HEARTBEAT_MS);
    }
  }

  /**
   * Registers the broker, retrying on failure. There may be no active controller yet, or the session of this broker's
   * previous process may not have expired.
   */
  #register(registration: BrokerRegistrationRequest): Promise<number> {
    const { controller, clock, logger, heartbeatIntervalMs, registrationTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonic() + registrationTimeoutMs;
    const register = async () => (await controller.registerBroker(registration)).brokerEpoch;
    return retry(clock, register, (failure) => {
      if (
        !(failure instanceof KafkaError && RETRIABLE_ERRORS.includes(failure.error)) ||
        clock.monotonic() >= deadlineMs
      ) {
        throw failure;
      }
      const reason =
        failure.error === 'DUPLICATE_BROKER_REGISTRATION'
          ? ': another broker with this node.id is running or has just stopped. Each node needs a unique ID'
          : '';
      logger.info({ err: failure }, `broker registration failed; retrying${reason}`);
      return heartbeatIntervalMs;
    });
  }

  /**
   * Registers the broker again, this time with its log directories, if metadata.version has been upgraded to a level
   * that supports them since the first registration. Without them, the controller could not identify a failed
   * directory. Kafka does this in `BrokerRegistrationTracker`.
   */
  #registerDirectories({ brokers, features }: MetadataImage): void {
    const { metadata, controller, logger } = this.#options;
    const registration = this.#registration;
    const known = brokers.get(metadata.nodeId);
    if (registration === undefined || known?.epoch !== this.#epoch || known.directories.length > 0) return;
    if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return;
    this.#registration = undefined;
    controller.registerBroker(registration).catch((err: unknown) => {
      logger.warn({ err }, 'failed to register the log directories with the controller; will retry on the next start');
    });
  }

  /**
   * Sends an early heartbeat while another broker is in controlled shutdown. That broker cannot stop until all other
   * brokers report that they have applied its leader changes.
   */
  #expediteOtherShutdowns({ brokers, offset }: MetadataImage): void {
    const { metadata } = this.#options;
    const isAwaited = [...brokers.values()].some(
      ({ id, fenced, inControlledShutdown }) => inControlledShutdown && !fenced && id !== metadata.nodeId,
    );
    if (!isAwaited) return;
    metadata
      .applied((image) => image.offset >= offset)
      .then(
        () => this.#beatLater(0),
        () => {},
      );
  }

  /** Sends a heartbeat. If there is no active controller, retries until there is one. */
  async #heartbeatWithRetry(): Promise<HeartbeatResult> {
    for (;;) {
      try {
        return await this.#beat();
      } catch (failure) {
        if (this.#isOver || !isError(failure, 'REQUEST_TIMED_OUT')) throw failure;
      }
    }
  }

  #beat(): Promise<HeartbeatResult> {
    return this.#heartbeats.run(() => this.#send());
  }

  #cordonedDirectories(): string[] {
    const { metadata, isCordoned } = this.#options;
    return Array.from(metadata.directoryIds).flatMap(([logDir, id]) => (isCordoned(logDir) ? [id] : []));
  }

  #heartbeatRequest(): BrokerHeartbeatRequest {
    const { metadata } = this.#options;
    const { offset, features } = metadata.appliedImage();
    const knowsCordons = (features.get(METADATA_VERSION) ?? 0) >= MetadataVersion.CORDONED_DIRECTORIES;
    return {
      brokerId: metadata.nodeId,
      brokerEpoch: this.#epoch,
      currentMetadataOffset: offset,
      wantFence: this.#wantFence(),
      wantShutDown: this.#wantShutDown,
      offlineLogDirs: this.#offlineDirectories,
      cordonedDirectories: knowsCordons ? this.#cordonedDirectories() : null,
      unreachableBrokers: this.unreachableBrokers(),
      logEnds: this.#logEnds?.(),
      missingHeads: this.#missingHeads?.(),
    };
  }

  async #send(): Promise<HeartbeatResult> {
    const { controller, clock, sessionTimeoutMs } = this.#options;
    this.#timer?.cancel();
    const sentMs = clock.monotonic();
    try {
      const request = this.#heartbeatRequest();
      const response = await controller.brokerHeartbeat(() => ({ ...request, wantFence: this.#wantFence() }));
      if (!response.isFenced && !this.#wantFence()) this.#sessionEndMs = sentMs + sessionTimeoutMs;
      return response;
    } finally {
      this.#beatLater();
    }
  }

  #beatLater(delayMs = this.#options.heartbeatIntervalMs): void {
    if (this.#isOver) return;
    const { clock, logger } = this.#options;
    this.#timer?.cancel();
    const beat = (): void =>
      void this.#beat().catch((err: unknown) => {
        // Failures are expected during shutdown, because the controller may be stopping too.
        const level = this.#wantShutDown ? 'debug' : 'warn';
        logger[level]({ err }, 'heartbeat to the controller failed; will retry');
      });
    this.#timer = clock.after(delayMs, beat, 'upkeep');
  }
}

function isError(failure: unknown, error: ErrorName): failure is KafkaError {
  return failure instanceof KafkaError && failure.error === error;
}
