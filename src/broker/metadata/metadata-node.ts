import { join } from 'node:path';
import { type FileSystem, isFileSystemError } from '../../common/platform/files/file-system.ts';
import { CatchUp } from '../raft/catch-up.ts';
import { FIRST_CHECKPOINT, readCheckpoint } from '../raft/checkpoint.ts';
import { removeCorruptSnapshots } from '../raft/corrupt-snapshots.ts';
import { KRaftNode } from '../raft/kraft-node.ts';
import type { Voters } from '../raft/logged-batch.ts';
import type { Peer, RaftNetwork, VoterEndpoint } from '../raft/messages.ts';
import { openRaftLog, type RaftLogOptions } from '../raft/open-raft-log.ts';
import { CorruptQuorumStateError, quorumStateFile, rememberedVoters } from '../raft/quorum-state.ts';
import { defaultRaftConfig, type RaftConfig } from '../raft/raft-config.ts';
import { METADATA_DIRECTORY, type RaftLog } from '../raft/raft-log.ts';
import { NO_DIRECTORY, type ReplicaKey } from '../raft/replica-key.ts';
import { SnapshotFiles } from '../raft/snapshot-store.ts';
import { describeVoters, isVoter, voterWithId } from '../raft/voter-set.ts';
import type { ControllerConfig } from './controller-config.ts';
import { previousBrokerEpoch } from './directories/clean-shutdown.ts';
import { type DataDirectoriesOptions, openDataDirectories } from './directories/data-directories.ts';
import { DirectoryError } from './directories/meta-properties.ts';
import { checkMetadataAge, checkVoterLog, committedOffset } from './directories/metadata-log-check.ts';
import { bootstrapRecords, voterAt } from './directories/write-metadata.ts';
import { unsupportedFeature } from './features.ts';
import type { Endpoint, ImageListener, MetadataImage } from './image/image.ts';
import type { MetadataLoader } from './metadata-loader.ts';
import { QuorumController } from './quorum-controller.ts';
import { QuorumListener } from './quorum-listener.ts';
import { defaultSnapshotConfig, type SnapshotConfig, SnapshotGenerator } from './snapshot-generator.ts';
import { TopicDeletions } from './topic-deletions.ts';
import type { UncleanElection } from './unclean-elections.ts';

export interface MetadataNodeOptions extends Omit<DataDirectoriesOptions, 'controllerEndpoint'> {
  /**
   * The endpoints at which other nodes can reach this controller. Defaults to the endpoints recorded in the voter set.
   */
  readonly controllerEndpoints?: readonly Endpoint[];
  readonly config: ControllerConfig;
  /** `controller.quorum.*`. Defaults match Kafka's. */
  readonly raftConfig?: RaftConfig;
  /** `metadata.log.*` and `metadata.max.retention.*`. Defaults match Kafka's. */
  readonly snapshotConfig?: SnapshotConfig;
  readonly logSegments?: RaftLogOptions['segments'];
  /** Connectivity to the other quorum members. Undefined if no other node can reach this one. */
  readonly quorum?: {
    /** The node closes this network when it shuts down. */
    readonly network: RaftNetwork & { close(): void };
    /**
     * The voters from `controller.quorum.voters`. They are used as long as the metadata log does not record a voter
     * set.
     */
    readonly staticVoters: Voters;
    /** The bootstrap servers to query while no leader is known. */
    readonly bootstrap: readonly Peer[];
    /** Whether this node requests to become a voter (`controller.quorum.auto.join.enable`). */
    readonly joinsQuorum: boolean;
  };
  /**
   * Checks whether the broker process at these endpoints has definitely exited. The default implementation always
   * returns false.
   */
  readonly hasEnded?: (broker: readonly Endpoint[]) => Promise<boolean>;
  /** Opens the log in `__cluster_metadata-0`. Defaults to the implementation in `src/broker/log`. */
  readonly openLog?: (options: RaftLogOptions) => Promise<RaftLog>;
  /** Whether the node has partition logs. Its metadata log is then kept whole until `keepDeletionsWhile` is called. */
  readonly isBroker?: boolean;
  /** Called once if the metadata log can no longer be written or replayed. The node must then stop. */
  readonly onFatal: (failure: Error) => void;
}

/** A placeholder endpoint for a controller that no other node can reach. */
const DEFAULT_CONTROLLER_ENDPOINT = { name: 'CONTROLLER', host: 'localhost', port: 9093 };
const PLAINTEXT = 0;

interface Parts {
  readonly clusterId: string;
  readonly directoryIds: ReadonlyMap<string, string>;
  readonly previousBrokerEpoch: number;
  readonly raft: KRaftNode;
  readonly listener: QuorumListener;
  readonly controller: QuorumController;
  readonly generator: SnapshotGenerator;
  readonly deletions: TopicDeletions;
  readonly closeNetwork: () => void;
}

/** This node's place in the quorum. */
interface Membership {
  readonly clusterId: string;
  readonly local: ReplicaKey;
  readonly endpoint: VoterEndpoint;
  readonly staticVoters: Voters;
}

/** The on-disk state that Raft starts from. */
interface RaftStorage {
  readonly directory: string;
  readonly log: RaftLog;
  readonly snapshots: SnapshotFiles;
  readonly catchUp: CatchUp | undefined;
  /** The highest metadata offset that the log directories record as committed. */
  readonly committedBeforeStart: number;
}

/**
 * If startup is still waiting for a quorum leader after this long, the node logs the reason. The value is longer than a
 * normal election takes.
 */
const TIMEOUT_MS = 5000;

/**
 * A node's metadata subsystem. Validates or formats the directories, opens the local replica of the metadata log, and
 * builds immutable images from it. The node can be a voter or an observer, a leader or a follower. Its controller is
 * active while it is the quorum leader.
 */
export class MetadataNode {
  readonly nodeId: number;
  readonly clusterId: string;
  /** The directory IDs of `logDirs` and the metadata directory, by path. */
  readonly directoryIds: ReadonlyMap<string, string>;
  /** The broker epoch at the last shutdown, or −1 if the shutdown was unclean. */
  readonly previousBrokerEpoch: number;
  /** The controller's methods reject with NOT_CONTROLLER unless this node is the quorum leader. */
  readonly controller: QuorumController;
  /** This node's Raft instance, which takes part in the quorum and handles Raft requests from other nodes. */
  readonly quorum: KRaftNode;
  readonly #listener: QuorumListener;
  readonly #loader: MetadataLoader;
  readonly #generator: SnapshotGenerator;
  readonly #deletions: TopicDeletions;
  readonly #closeNetwork: () => void;

  private constructor(nodeId: number, parts: Parts) {
    this.nodeId = nodeId;
    this.clusterId = parts.clusterId;
    this.directoryIds = parts.directoryIds;
    this.previousBrokerEpoch = parts.previousBrokerEpoch;
    this.controller = parts.controller;
    this.quorum = parts.raft;
    this.#listener = parts.listener;
    this.#loader = parts.listener.loader;
    this.#generator = parts.generator;
    this.#deletions = parts.deletions;
    this.#closeNetwork = parts.closeNetwork;
  }

  /**
   * Opens the metadata subsystem and resolves once this node is taking part in the quorum. From then on the node
   * accepts requests from other nodes; `ready` may be unable to resolve until it has handled some of them.
   */
  static async open(options: MetadataNodeOptions): Promise<MetadataNode> {
    const { nodeId, fs, clock, random, logger, metadataLogDir, quorum, onFatal } = options;
    const { controllerEndpoints: own = [], openLog = openRaftLog, logSegments: segments } = options;
    const [endpoint = DEFAULT_CONTROLLER_ENDPOINT] = own;

    const { clusterId, directoryIds } = await openDataDirectories({ ...options, controllerEndpoint: endpoint });
    const directory = join(metadataLogDir, METADATA_DIRECTORY);
    await fs.makeDirectory(directory);
    // The directory must be durable before a vote is stored in it.
    await fs.syncDirectory(metadataLogDir);

    const previousEpoch = previousBrokerEpoch(fs, options.logDirs);
    const snapshots = await SnapshotFiles.open(fs, directory, random);

    // `CatchUp` may restrict how a static voter votes. Open it before Raft first writes the quorum state.
    const staticVoters = staticVotersOf(options, directory, endpoint);
    const voterIds = staticVoters.map(({ voterId }) => voterId);
    const catchUp = await CatchUp.open(fs, directory, nodeId, voterIds);

    const committedBeforeStart = committedOffset(fs, options.logDirs);
    const opened = openLog({ directory, fs, clock, random, logger, segments, committedOffset: committedBeforeStart });
    const log = await readingFrom(directory, opened);
    const storage = { directory, log, snapshots, catchUp, committedBeforeStart };
    await readingFrom(directory, removeCorruptSnapshots(storage, fs, logger)).catch(async (failure) => {
      await log.close().catch(() => {});
      throw failure;
    });

    // Raft needs the listener, and the controller and the snapshot generator need Raft, so they are connected last.
    const local = { id: nodeId, directoryId: directoryIds.get(metadataLogDir)! };
    const bootstrap = () => readBootstrap(fs, metadataLogDir);
    const listener = new QuorumListener({ clusterId, logger, bootstrap, onFatal });
    const raft = await openRaft(options, { clusterId, local, endpoint, staticVoters }, storage, listener);
    const config = options.snapshotConfig ?? defaultSnapshotConfig;
    const generator = new SnapshotGenerator({ raft, log, snapshots, clock, logger, config });
    generator.isNeededBefore = () => options.isBroker === true;
    const controller = createController(options, raft, listener.loader);
    listener.connect({ raft, controller, generator });

    const node = new MetadataNode(nodeId, {
      clusterId,
      directoryIds,
      raft,
      listener,
      controller,
      generator,
      deletions: new TopicDeletions(log),
      previousBrokerEpoch: previousEpoch,
      closeNetwork: () => quorum?.network.close(),
    });

    try {
      // Run every check before `raft.start`, after which the node may vote and append to the log.
      checkQuorumConfig(options, raft, local, directory);

      if (raft.isOnlyVoter) {
        await readingFrom(directory, raft.load());
        const image = listener.loader.committedImage();
        checkFeatures(image, directory);
        checkMetadataAge(fs, options, image.offset);
      } else if (catchUp === undefined && isVoter(raft.voters, local)) {
        checkVoterLog(fs, options.logDirs, directory, raft.nextOffset);
      }

      raft.start(own.map(({ name, host, port }) => ({ name, host, port })));
      node.#explainWait(options);
    } catch (failure) {
      await node.close();
      throw failure;
    }

    return node;
  }

  /** If there is still no quorum leader after the time that an election normally takes, logs the reason. */
  #explainWait({ clock, logger, quorum }: MetadataNodeOptions): void {
    const warningTimer = clock.after(TIMEOUT_MS, () => {
      const reason = this.quorum.leaderId >= 0 ? undefined : whyNoLeader(this.quorum, quorum?.bootstrap ?? []);
      if (reason !== undefined) logger.warn({}, `there is no active controller: ${reason}`);
    });
    const cancel = (): void => warningTimer.cancel();
    this.#listener.loaded.then(cancel, cancel);
  }

  /**
   * Resolves once this node's metadata image includes everything that was committed before the node started. This
   * cannot happen until the quorum has a leader.
   */
  async ready(): Promise<void> {
    await this.#listener.loaded;
    checkFeatures(this.image(), METADATA_DIRECTORY);
  }

  /** The latest image that was passed to this node's listeners. */
  image(): MetadataImage {
    return this.#loader.image;
  }

  /** The image of everything that is committed. Listeners may not have received it yet. */
  committedImage(): MetadataImage {
    return this.#loader.committedImage();
  }

  /**
   * A partition's last unclean election, unless this node has rejoined the ISR since, and so has
   * already truncated whatever the election lost. Snapshots do not record elections, so this covers only the records
   * that this process has replayed, including those at startup.
   */
  uncleanElection(topicId: string, partition: number): UncleanElection | undefined {
    return this.#loader.uncleanElection(topicId, partition, this.nodeId);
  }

  /** Whether the metadata log still shows that a topic was deleted. The first call reads the whole log. */
  wasDeleted(topicId: string): Promise<boolean> {
    return this.#deletions.has(topicId, this.image().offset + 1);
  }

  /**
   * Keeps the deletions of topics in the metadata log until this node has deleted their logs. After a crash, a log whose
   * deletion `wasDeleted` cannot find is set aside, and fails health.
   */
  keepDeletionsWhile(isDeletingLogs: () => boolean): void {
    this.#generator.isNeededBefore = (endOffset) => this.appliedImage().offset + 1 < endOffset || isDeletingLogs();
  }

  /** The latest image that this node's listeners have handled. */
  appliedImage(): MetadataImage {
    return this.#loader.applied;
  }

  /** Calls `callback` when the active controller changes or becomes unknown. See `quorum.leader`. */
  onControllerChange(callback: () => void): void {
    this.#listener.onControllerChange(callback);
  }

  /**
   * Registers a metadata listener. Its first call receives the current image, with a delta computed from an empty
   * image; it is then called for every change. Listeners are called and awaited in the order in which they were added.
   */
  addListener(listener: ImageListener): Promise<void> {
    return this.#loader.addListener(listener);
  }

  /**
   * Resolves once this node's listeners have handled an image for which `isAwaited` returns true. Awaiting this from
   * inside a listener would deadlock.
   */
  applied(isAwaited: (image: MetadataImage) => boolean): Promise<void> {
    return this.#loader.until(isAwaited);
  }

  /**
   * Resolves once the listeners have handled every record that this node knows to be committed. Awaiting this from
   * inside a listener would deadlock.
   */
  caughtUp(): Promise<void> {
    const endOffset = this.quorum.highWatermark ?? 0;
    return this.applied(({ offset }) => offset >= endOffset - 1);
  }

  /** Hands quorum leadership to another voter, if there is one, and then flushes and closes the metadata log. */
  async close(): Promise<void> {
    this.#listener.close();
    this.controller.close();
    await this.#generator.close();
    await this.quorum.close();
    this.#closeNetwork();
  }
}

const noNetwork: RaftNetwork = {
  send: (peer) => Promise.reject(new Error(`no route to node ${peer.id}`)),
};

function staticVotersOf(
  { nodeId, fs, quorum }: MetadataNodeOptions,
  directory: string,
  endpoint: VoterEndpoint,
): Voters {
  const configured = quorum?.staticVoters ?? [];
  if (configured.length > 0) return configured;

  // If the voters are static but none are configured, the node may run on its own only if it was the sole voter in
  // its previous run.
  const wasSoleVoter = rememberedVoters(fs, directory)?.join() === String(nodeId);
  return wasSoleVoter ? [voterAt({ id: nodeId, directoryId: NO_DIRECTORY }, endpoint)] : configured;
}

function openRaft(
  options: MetadataNodeOptions,
  { clusterId, local, endpoint, staticVoters }: Membership,
  { directory, log, snapshots, catchUp, committedBeforeStart }: RaftStorage,
  listener: QuorumListener,
): Promise<KRaftNode> {
  const { fs, clock, random, logger, quorum } = options;

  const opened = KRaftNode.open({
    local,
    clusterId,
    log,
    snapshots,
    clock,
    random,
    logger,
    config: options.raftConfig ?? defaultRaftConfig,
    store: quorumStateFile(fs, directory),
    staticVoters,
    catchUp,
    committedBeforeStart,
    bootstrap: quorum?.bootstrap ?? [],
    joinsQuorum: quorum?.joinsQuorum ?? false,
    network: quorum?.network ?? noNetwork,
    listenerName: endpoint.name,
    listener,
    onFailure: (failure) => listener.fail(failure),
  });
  return readingFrom(directory, opened);
}

function createController(options: MetadataNodeOptions, raft: KRaftNode, loader: MetadataLoader): QuorumController {
  const { nodeId, config, clock, random, logger, controllerEndpoints: own = [] } = options;

  const known = () => voterWithId(raft.voters, nodeId)?.endpoints.map((at) => ({ ...at, securityProtocol: PLAINTEXT }));
  const endpoints = () => (own.length > 0 ? own : (known() ?? []));
  const { hasEnded = () => Promise.resolve(false) } = options;
  return new QuorumController({ raft, loader, config, endpoints, hasEnded, clock, random, logger });
}

/** Throws if the configuration does not let this node take part in the quorum that its metadata log belongs to. */
function checkQuorumConfig(
  { nodeId, fs, quorum }: MetadataNodeOptions,
  raft: KRaftNode,
  local: ReplicaKey,
  directory: string,
): void {
  const others = [...raft.voters.filter(({ voterId }) => voterId !== nodeId), ...(quorum?.bootstrap ?? [])];
  if (quorum === undefined || others.length === 0) requireOnlyVoter(raft, local, directory);
  if (raft.voters.length === 0 && rememberedVoters(fs, directory)?.includes(nodeId)) throw stillStatic(directory);
}

function requireOnlyVoter({ voters, isOnlyVoter }: KRaftNode, local: ReplicaKey, directory: string): void {
  if (isOnlyVoter) return;
  if (voters.length === 0) {
    throw new DirectoryError(
      `the metadata log in ${directory} names no voters, and neither does the configuration: set ` +
        'controller.quorum.bootstrap.servers, or controller.quorum.voters if the voters are static',
    );
  }
  throw new Error(
    `the metadata log in ${directory} belongs to a quorum whose voters are ${describeVoters(voters)}; node ${local.id} ` +
      `(directory ${local.directoryId}) can only lead a quorum of which it is the sole voter. To take part in a larger ` +
      'one, it needs a listener for controllers and controller.quorum.bootstrap.servers',
  );
}

/**
 * The error for a static voter that is started without `controller.quorum.voters`. Such a node could never be elected,
 * so a rolling restart with this configuration would leave the cluster without a quorum.
 */
function stillStatic(directory: string): DirectoryError {
  return new DirectoryError(
    `this node is a static voter of the metadata log in ${directory}, but controller.quorum.voters is not set: set it ` +
      'again (in the Helm chart, quorum=static). To switch to controller.quorum.bootstrap.servers, first run ' +
      'samsa cluster features upgrade kraft.version=1',
  );
}

/**
 * Returns an explanation of why the quorum has no leader. Returns undefined if this node is a new static voter, because
 * that case is logged elsewhere.
 */
function whyNoLeader({ voters, nextOffset, kraftVersion }: KRaftNode, bootstrap: readonly Peer[]): string | undefined {
  if (voters.length > 0) {
    if (nextOffset === 0 && kraftVersion === 0) return undefined;
    const ids = voters.map(({ voterId }) => voterId).join(', ');
    return `this node is waiting for a majority of the controllers ${ids} to start with their data`;
  }
  const asked = bootstrap.flatMap(({ endpoints }) => endpoints.map(({ host, port }) => `${host}:${port}`));
  return (
    `this node has no metadata yet and is querying ${asked.join(', ')}. Check that they are running and accept this node. ` +
    'Only if the cluster does not exist yet, format the directories of one controller with samsa format --standalone'
  );
}

/**
 * Awaits `work`. If it fails because the metadata is corrupt, rethrows the error with the directory path and advice on
 * how to recover.
 */
async function readingFrom<T>(directory: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    if (!(cause instanceof Error) || isFileSystemError(cause) || cause instanceof CorruptQuorumStateError) throw cause;
    const message =
      `the metadata in ${directory} cannot be read: ${cause.message}. Restore the directory from a backup. If other controllers are running, ` +
      'you can instead move the log directories of this node aside and start it with empty ones: it then replicates from the other brokers';
    throw new Error(message, { cause });
  }
}

function checkFeatures(image: MetadataImage, directory: string): void {
  for (const [name, level] of image.features) {
    const reason = unsupportedFeature(name, level);
    if (reason !== undefined) throw new Error(`the metadata in ${directory} cannot be served: ${reason}`);
  }
}

/**
 * Reads a new cluster's bootstrap records. Formatting writes them to the log's first checkpoint (KIP-1170). Kafka
 * versions before 4.4 wrote them to a separate file instead.
 */
function readBootstrap(fs: FileSystem, metadataLogDir: string): readonly Buffer[] {
  const framesIn = (directory: string, name: string): Buffer[] =>
    readCheckpoint(fs, directory, name)?.flatMap(({ frames }) => frames) ?? [];
  const inLog = framesIn(join(metadataLogDir, METADATA_DIRECTORY), FIRST_CHECKPOINT);
  if (inLog.length > 0) return inLog;
  const inFile = framesIn(metadataLogDir, 'bootstrap.checkpoint');
  return inFile.length > 0 ? inFile : bootstrapRecords();
}
