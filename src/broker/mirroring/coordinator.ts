/**
 * Performs the cluster-wide tasks of a mirror, and runs on only one broker. It syncs metadata from the source cluster,
 * and promotes the mirror on request. It keeps no state of its own, so another broker can take over at any time.
 */
import type { MirrorReport } from '../../../protocol/broker-reports.ts';
import { ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { count } from '../../admin/health/finding.ts';
import { removeMirror, setMirrorFields } from '../../admin/mirror/definition.ts';
import { MetadataSync, reasonOf, type SyncResult } from '../../admin/mirror/metadata-sync.ts';
import { promoteTopics } from '../../admin/mirror/mirror-topics.ts';
import type { Cluster } from '../../client/cluster.ts';
import { type Isolation, listOffsetsOnce } from '../../client/offsets.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { type MirrorField, mirrorKey, mirrorTopicState } from '../../common/config/mirror-keys.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';

const SYNC_INTERVAL_MS = 5_000;
const PROMOTION_INTERVAL_MS = 500;
/** How long the source cluster must go without receiving new records before the mirror can be promoted. */
const IDLE_MS = 2_000;
/**
 * Used instead of `IDLE_MS` while transactions are open. It is longer because a transaction coordinator failover can
 * delay the markers of a transaction that has already committed.
 */
const IDLE_WITH_TRANSACTIONS_MS = 15_000;
const MAX_REPORTED = 5;
const MAX_REPORTED_CHARS = 400;

export class MirrorCoordinator {
  readonly #ports: MirrorPorts;
  readonly #name: string;
  readonly #destination: Cluster;
  readonly #source: { readonly cluster: Cluster; readonly sync: MetadataSync } | Error;
  readonly #logger: Logger;
  /** The result of the latest metadata sync, or undefined if none has run yet. */
  #result: SyncResult | undefined;
  #syncedAtMs: number;
  #waitingFor: string | null = null;
  /** The source cluster's end offsets as last seen during a promotion, and the time at which they last changed. */
  #idle: { readonly endOffsets: string; readonly sinceMs: number } | undefined;
  #wasPromoting = false;
  #wake = (): void => {};

  constructor(ports: MirrorPorts, name: string, source: MirrorSource | Error, destination: Cluster) {
    this.#ports = ports;
    this.#name = name;
    this.#logger = ports.loggers.named('samsa.replication');
    this.#syncedAtMs = ports.clock.monotonic();
    this.#destination = destination.apart();
    this.#source = source instanceof Error ? source : this.#connect(source);
    void this.#run();
  }

  #connect({ definition, cluster: shared }: MirrorSource) {
    const { metadata, config } = this.#ports;
    const cluster = shared.apart();
    const localTopic = (topic: string) => {
      const image = metadata.image();
      const partitions = image.topicsByName.get(topic)?.partitions.size;
      return partitions === undefined
        ? undefined
        : { partitions, configs: image.configs(ConfigResourceType.TOPIC, topic) };
    };
    const sync = new MetadataSync({
      mirror: this.#name,
      definition,
      source: cluster,
      destination: this.#destination,
      localTopic,
      localTopicNames: () => [...metadata.image().topicsByName.keys()],
      localSchemasTopic: config.schemaRegistryTopic,
    });
    return { cluster, sync };
  }

  /** The time since the last metadata sync that completed without errors. */
  get syncAgeMs(): number {
    return this.#ports.clock.monotonic() - this.#syncedAtMs;
  }

  /** Called after each metadata change. */
  update(): void {
    const isPromoting = this.#has('promoting');
    if (isPromoting !== this.#wasPromoting) this.#wake();
    this.#wasPromoting = isPromoting;
  }

  report(): MirrorReport['sync'] {
    if (this.#result === undefined) return null;
    const some = (lines: readonly string[]) =>
      lines.slice(0, MAX_REPORTED).map((line) => line.slice(0, MAX_REPORTED_CHARS));
    return { problems: some(this.#result.problems), notes: some(this.#result.notes), waitingFor: this.#waitingFor };
  }

  close(): void {
    this.#destination.close();
    if (!(this.#source instanceof Error)) this.#source.cluster.close();
    this.#wake();
  }

  #has(field: MirrorField): boolean {
    return this.#ports.metadata.image().configs(ConfigResourceType.BROKER, '').has(mirrorKey(this.#name, field));
  }

  async #run(): Promise<void> {
    while (!this.#destination.isClosed) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      try {
        await this.#step();
      } catch (failure) {
        if (this.#destination.isClosed) return;
        this.#idle = undefined;
        this.#waitingFor = null;
        this.#setResult({ problems: [reasonOf(failure)], notes: [] });
      }
      const isUrgent = this.#has('promoting') || this.#has('stopping');
      await waitAtMost(this.#ports.clock, isUrgent ? PROMOTION_INTERVAL_MS : SYNC_INTERVAL_MS, woken);
    }
  }

  async #step(): Promise<void> {
    if (this.#has('stopping')) return this.#promote();
    // Do not report a failure to open the source here, because every broker already reports it.
    if (this.#source instanceof Error) return;
    if (!this.#has('promoting')) {
      this.#idle = undefined;
      this.#waitingFor = null;
      return this.#setResult(await this.#source.sync.run());
    }
    this.#waitingFor = await this.#catchUp(this.#source.cluster, this.#source.sync);
    // Record the decision to promote in the metadata before acting on it. A promotion cannot be undone, and another
    // broker may have to finish it.
    if (this.#waitingFor === null && this.#has('promoting')) {
      await setMirrorFields(this.#destination, this.#name, { stopping: 'true' });
    }
  }

  /**
   * Returns a description of what the promotion is still waiting for, or null if it can proceed. The end offsets are
   * checked both before and after the metadata is synced. This ensures that group offsets are not clamped to an
   * incomplete log, and that no newly added topic or partition is missed.
   */
  async #catchUp(source: Cluster, sync: MetadataSync): Promise<string | null> {
    const before = await this.#compareEndOffsets(source, sync).catch(reasonOf);
    this.#setResult(await sync.run());
    const waitingFor = this.#result!.problems[0] ?? before;
    if (waitingFor !== null) return waitingFor.slice(0, MAX_REPORTED_CHARS);
    return this.#compareEndOffsets(source, sync);
  }

  async #compareEndOffsets(source: Cluster, sync: MetadataSync): Promise<string | null> {
    const topics = this.#topics().filter(({ name }) => !sync.isDeleted(name));
    const partitions = topics.flatMap(({ name: topic, partitions: all }) =>
      Array.from(all.keys(), (partition) => ({ topic, partition })),
    );
    const local = await endOffsets(this.#destination, partitions);
    const remote = await endOffsets(source, partitions);
    const stable = await endOffsets(source, partitions, 'read_committed');
    const nowMs = this.#ports.clock.monotonic();
    const text = JSON.stringify([...remote].sort());
    if (this.#idle?.endOffsets !== text) this.#idle = { endOffsets: text, sinceMs: nowMs };
    const idleMs = nowMs - this.#idle.sinceMs;
    if (idleMs < IDLE_MS) return 'producers to stop writing to the source';
    const behind = [...remote].filter(([name, offset]) => local.get(name) !== offset);
    if (behind.length > 0) return `${count(behind.length, 'partition')} to catch up, such as ${behind[0]![0]}`;
    const hasOpenTransactions = [...remote].some(([name, offset]) => stable.get(name) !== offset);
    return hasOpenTransactions && idleMs < IDLE_WITH_TRANSACTIONS_MS ? 'open transactions of the source to end' : null;
  }

  async #promote(): Promise<void> {
    const topics = this.#topics().map(({ name }) => name);
    await promoteTopics(this.#destination, topics);
    // Check again for mirror topics, because one may have been created just as mirroring was being stopped.
    if (this.#topics().length > 0) return;
    this.#logger.info({ mirror: this.#name }, `promoted mirror ${this.#name}; its topics are now writable`);
    await removeMirror(this.#destination, this.#name);
  }

  #topics() {
    const image = this.#ports.metadata.image();
    return [...image.topicsByName.values()].filter(
      ({ name }) => mirrorTopicState(image.configs(ConfigResourceType.TOPIC, name))?.mirror === this.#name,
    );
  }

  #setResult(result: SyncResult): void {
    if (this.#destination.isClosed) return;
    const known = new Set([...(this.#result?.problems ?? []), ...(this.#result?.notes ?? [])]);
    for (const line of [...result.problems, ...result.notes]) {
      if (!known.has(line)) this.#logger.warn({ mirror: this.#name }, `mirror ${this.#name}: ${line}`);
    }
    this.#result = result;
    if (result.problems.length === 0) this.#syncedAtMs = this.#ports.clock.monotonic();
  }
}

async function endOffsets(cluster: Cluster, partitions: readonly TopicPartition[], isolation?: Isolation) {
  const { found, failure } = await listOffsetsOnce(cluster, partitions, LATEST_TIMESTAMP, isolation);
  if (failure !== undefined) throw failure;
  return found;
}
