/**
 * The lifecycle of a broker as the controller sees it (KIP-631). The broker registers, sends heartbeats, is unfenced
 * when it has applied the metadata, and may stop when others lead its partitions. Corresponds to Kafka's
 * `BrokerLifecycleManager`.
 */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { retry } from '../../common/async/retry.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import { NO_BROKER_EPOCH } from '../log/directories/clean-shutdown.ts';
import type { Controller } from './controller.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest, BrokerRegistrationRequest } from './controller-requests.ts';
import { METADATA_VERSION, MetadataVersion, supportedFeatures } from './features.ts';
import type { Endpoint, MetadataImage } from './image/image.ts';
import type { MetadataNode } from './metadata-node.ts';

type HeartbeatResult = Pick<BrokerHeartbeatReply, 'isFenced' | 'shouldShutDown'>;

export interface BrokerLifecycleOptions {
  readonly metadata: MetadataNode;
  /**
   * The connection to the active controller, whichever node that is. Slow requests must not delay it, because a broker
   * without heartbeats is fenced.
   */
  readonly controller: Pick<Controller, 'registerBroker'> & {
    brokerHeartbeat(request: BrokerHeartbeatRequest): Promise<HeartbeatResult>;
  };
  /** `broker.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number;
  /** `initial.broker.registration.timeout.ms`. */
  readonly registrationTimeoutMs: number;
  /** Whether a log dir gets no new replicas. */
  readonly isCordoned: (logDir: string) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface BrokerIdentity {
  /** As advertised, with the ports that were really bound. */
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | null;
  /** The working log dirs. */
  readonly logDirs: readonly string[];
  /** Whether damage of the disk was found in a log. */
  readonly haveLostRecords: boolean;
}

/** `BrokerServer.shutdown` of Kafka waits as long. */
const CONTROLLED_SHUTDOWN_MS = 300_000;
/** Errors of a registration that a later attempt may not get. */
const MAY_PASS: readonly ErrorName[] = [
  'DUPLICATE_BROKER_REGISTRATION',
  'REQUEST_TIMED_OUT',
  // The controller has not loaded the ACLs yet.
  'UNKNOWN_SERVER_ERROR',
];
/** The heartbeat interval while the broker waits to be unfenced or to be allowed to stop. */
const IMPATIENT_MS = 50;

export class BrokerLifecycle {
  readonly #options: BrokerLifecycleOptions;
  #epoch = -1;
  #registration: BrokerRegistrationRequest | undefined;
  #wantFence = true;
  #wantShutDown = false;
  #offlineDirectories: readonly string[] = [];
  /** Only one heartbeat is sent at a time, so that the controller receives them in order. */
  readonly #heartbeats = new Mutex();
  #timer: Timer | undefined;
  #isOver = false;

  constructor(options: BrokerLifecycleOptions) {
    this.#options = options;
  }

  /** The broker's epoch, or −1 before it registered. */
  get epoch(): number {
    return this.#epoch;
  }

  /** For `.kafka_cleanshutdown`. If the broker has not registered, the controller still knows it by its previous epoch. */
  get epochForCleanStop(): number {
    return this.#epoch >= 0 ? this.#epoch : this.#options.metadata.previousBrokerEpoch;
  }

  /**
   * Registers the broker, still fenced. Resolves when this node's metadata says so: then others lead the partitions that it
   * led before, or nobody until `unfence`.
   */
  async register({ endpoints, rack, logDirs, haveLostRecords }: BrokerIdentity): Promise<void> {
    const { metadata, random } = this.#options;
    const { nodeId, clusterId, directoryIds } = metadata;
    // The controller then knows that the replicas here may not lead before they have copied what is missing.
    const previousBrokerEpoch = haveLostRecords ? NO_BROKER_EPOCH : metadata.previousBrokerEpoch;
    const registration: BrokerRegistrationRequest = {
      brokerId: nodeId,
      clusterId,
      endpoints,
      rack,
      previousBrokerEpoch,
      incarnationId: randomUuid(random),
      features: supportedFeatures,
      directories: logDirs.map((path) => directoryIds.get(path)!),
    };
    this.#epoch = await this.#register(registration);
    this.#registration = registration;
    this.#beatLater();
    // The next controller does not know which brokers are alive.
    metadata.onControllerChange(() => this.#beatLater(0));
    await metadata.addListener((image) => {
      this.#registerDirectories(image);
      this.#letOthersGo(image);
    });
    await metadata.applied(({ brokers }) => brokers.get(nodeId)?.epoch === this.#epoch);
  }

  /**
   * Resolves when the broker is unfenced, and this node's listeners have handled that it leads its partitions again.
   */
  async unfence(): Promise<void> {
    const { metadata } = this.#options;
    this.#wantFence = false;
    while ((await this.#response()).isFenced) await sleep(this.#options.clock, IMPATIENT_MS);
    await metadata.applied(({ brokers }) => brokers.get(metadata.nodeId)?.fenced !== true);
  }

  /** Resolves when the controller knows the log dirs that failed since the broker registered. */
  async reportOfflineDirectories(logDirs: readonly string[]): Promise<void> {
    this.#offlineDirectories = logDirs.flatMap((path) => this.#options.metadata.directoryIds.get(path) ?? []);
    await this.#response();
  }

  /**
   * Moves leadership to other brokers, if there are any, and fences this one. Resolves when the broker may stop, after
   * five minutes at the latest.
   */
  async shutDown(): Promise<void> {
    const { metadata } = this.#options;
    // The broker was unregistered while it ran. It has nothing to hand over.
    const isRegistered = this.#epoch >= 0 && metadata.image().brokers.get(metadata.nodeId)?.epoch === this.#epoch;
    try {
      if (isRegistered && !this.#isOver) await this.#handBack();
    } catch (failure) {
      if (!isError(failure, 'BROKER_NOT_AVAILABLE') && !isError(failure, 'REQUEST_TIMED_OUT')) throw failure;
      this.#options.logger.info({}, `the broker stops without handing its partitions over: ${failure.message}`);
    } finally {
      this.close();
    }
    await metadata.caughtUp();
  }

  /** Stops the heartbeats. */
  close(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  async #handBack(): Promise<void> {
    const { clock, logger } = this.#options;
    const deadlineMs = clock.monotonic() + CONTROLLED_SHUTDOWN_MS;
    this.#wantShutDown = true;
    // A broker without others may stop at the second heartbeat.
    for (let sent = 1; !(await this.#beat()).shouldShutDown; sent++) {
      if (clock.monotonic() >= deadlineMs) {
        const waited = `${CONTROLLED_SHUTDOWN_MS / 1000} s`;
        logger.warn({}, `other brokers did not take over all partitions within ${waited}; the broker stops anyway`);
        return;
      }
      if (sent > 1) await sleep(this.#options.clock, IMPATIENT_MS);
    }
  }

  /** There may be no controller yet, or the session of the broker's previous run may still last. */
  #register(registration: BrokerRegistrationRequest): Promise<number> {
    const { controller, clock, logger, heartbeatIntervalMs, registrationTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonic() + registrationTimeoutMs;
    const register = async () => (await controller.registerBroker(registration)).brokerEpoch;
    return retry(clock, register, (failure) => {
      if (!(failure instanceof KafkaError && MAY_PASS.includes(failure.error)) || clock.monotonic() >= deadlineMs)
        throw failure;
      const reason =
        failure.error === 'DUPLICATE_BROKER_REGISTRATION'
          ? ': another one with this node.id runs, or has just ended. Each node needs its own'
          : '';
      logger.info({ err: failure }, `registering the broker failed; retrying${reason}`);
      return heartbeatIntervalMs;
    });
  }

  /**
   * Registers the broker again with its log dirs, if metadata.version supports them now but did not at the first
   * registration. Without them a failed log dir could not be told from the others. Kafka does this in
   * `BrokerRegistrationTracker`.
   */
  #registerDirectories({ brokers, features }: MetadataImage): void {
    const { metadata, controller, logger } = this.#options;
    const registration = this.#registration;
    const known = brokers.get(metadata.nodeId);
    if (registration === undefined || known?.epoch !== this.#epoch || known.directories.length > 0) return;
    if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return;
    this.#registration = undefined;
    controller.registerBroker(registration).catch((err: unknown) => {
      logger.warn({ err }, 'reporting the log dirs to the controller failed; the next start reports them again');
    });
  }

  /**
   * A broker in controlled shutdown may stop when the others have applied its last changes. Without this, they would
   * report that only with their next regular heartbeats.
   */
  #letOthersGo({ brokers, offset }: MetadataImage): void {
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

  /** The answer to a heartbeat, after any number of attempts while there is no controller. */
  async #response(): Promise<HeartbeatResult> {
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

  async #send(): Promise<HeartbeatResult> {
    const { metadata, controller } = this.#options;
    const { offset, features } = metadata.appliedImage();
    const knowsCordons = (features.get(METADATA_VERSION) ?? 0) >= MetadataVersion.CORDONED_DIRECTORIES;
    this.#timer?.cancel();
    try {
      return await controller.brokerHeartbeat({
        brokerId: metadata.nodeId,
        brokerEpoch: this.#epoch,
        currentMetadataOffset: offset,
        wantFence: this.#wantFence,
        wantShutDown: this.#wantShutDown,
        offlineLogDirs: this.#offlineDirectories,
        cordonedDirectories: knowsCordons ? this.#cordonedDirectories() : null,
      });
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
        // The controller may stop at the same time.
        const level = this.#wantShutDown ? 'debug' : 'warn';
        logger[level]({ err }, 'a heartbeat to the controller failed; the next one follows');
      });
    this.#timer = clock.after(delayMs, beat, 'upkeep');
  }
}

function isError(failure: unknown, error: ErrorName): failure is KafkaError {
  return failure instanceof KafkaError && failure.error === error;
}
