import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { Settings } from '../../common/config/settings.ts';
import { type ShareGroupSettings, shareGroupSettings } from '../config/share-group-config.ts';
import type { SharePartitionKey, StateBatch } from '../coordinator/share/persister.ts';
import { SHARE_VERSION } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { Partition } from '../replication/partition.ts';
import { SharePartition } from './share-partition.ts';
import type { ShareGroup, SharePorts } from './share-ports.ts';
import { type ShareMember, type ShareSession, ShareSessions } from './share-sessions.ts';
import { isComplete, sizeOf } from './window.ts';

const FIRST_VERSION_WITH_DEAD_LETTERS = 2;

export interface SharePartitionsOptions {
  readonly ports: SharePorts;
  readonly image: () => MetadataImage;
  /** The current broker settings. They change only when the metadata image does. */
  readonly settings: () => Settings;
  readonly maxSessions: number;
}

export interface ServedGroup extends ShareGroup {
  readonly partitions: Map<Partition, SharePartition>;
}

/** Manages a broker's share partitions and share sessions. Corresponds to Kafka's `SharePartitionManager`. */
export class SharePartitions {
  readonly ports: SharePorts;
  readonly sessions: ShareSessions;
  /** Serves one DescribeShareGroupOffsets per client at a time, because each can take tens of megabytes. */
  readonly stateReads = new Semaphore({ perKey: 1 });
  readonly #options: SharePartitionsOptions;
  readonly #groups = new Map<string, ServedGroup>();
  readonly #byPartition = new Map<Partition, Set<SharePartition>>();
  #stopped: KafkaError | undefined;

  constructor(options: SharePartitionsOptions) {
    this.#options = options;
    this.ports = options.ports;
    const onEnd = (member: ShareMember, isGraceful: boolean): void => this.#sessionEnded(member, isGraceful);
    const onOpen = (member: ShareMember): void => this.#sessionOpened(member);
    this.sessions = new ShareSessions({ maxSessions: options.maxSessions, onOpen, onEnd });
  }

  /** The groups that have share partitions on this broker. */
  get groups(): Iterable<ServedGroup> {
    return this.#groups.values();
  }

  settingsOf(groupId: string): ShareGroupSettings {
    return this.#groups.get(groupId)?.settings() ?? this.#settingsIn(this.#options.image(), groupId);
  }

  /** The key for a group's work in `SharePorts.timeBudget`: its owner, or `client` if this broker does not serve the group. */
  ownerOf(groupId: string, client: string): string {
    return this.#groups.get(groupId)?.owner ?? client;
  }

  /** Returns the share partition, or undefined if it is not in use. */
  find(groupId: string, partition: Partition): SharePartition | undefined {
    return this.#groups.get(groupId)?.partitions.get(partition);
  }

  /**
   * Returns the share partition for a fetch in an open session. Its state may still be loading.
   * @throws NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR
   */
  open({ groupId, client }: ShareSession, partition: Partition): SharePartition {
    if (this.#stopped !== undefined) throw this.#stopped;
    partition.checkLeader(-1);
    const share = this.find(groupId, partition) ?? this.#create(groupId, client, partition);
    share.group.client = client;
    share.open();
    return share;
  }

  /** Continues an interrupted write of retries or dead letters, although no session fetches from the partition (ADR 0152). */
  resumeMoves(groupId: string, client: string, partition: Partition): void {
    if (this.#stopped !== undefined || !partition.isLeader || this.find(groupId, partition) !== undefined) return;
    this.#create(groupId, client, partition).load();
  }

  /**
   * Stores record states that were copied from another cluster. Call it after the start offset has been altered, while
   * the group is empty. This broker need not lead the partition.
   * @param states must have passed `checkStates`
   */
  async importStates(key: SharePartitionKey, startOffset: number, states: readonly StateBatch[]): Promise<void> {
    const { persister } = this.ports;
    const { stateEpoch } = await persister.readSummary(key);
    const leaderEpoch =
      this.#options.image().topicsById.get(key.topicId)?.partitions.get(key.partition)?.leaderEpoch ?? 0;
    const complete = states.filter(({ deliveryState }) => isComplete(deliveryState));
    const deliveryCompleteCount = complete.reduce((sum, state) => sum + sizeOf(state), 0);
    await persister.write(key, { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: states });
  }

  /** Notifies the share partitions of a change to their underlying partition. Must be called for every such change. */
  partitionChanged(partition: Partition): void {
    const shares = this.#byPartition.get(partition);
    if (shares !== undefined) for (const share of shares) share.partitionChanged();
  }

  /** Cancels all timers and dead-letter writes. The next leaders resume from the persisted state. */
  stop(): void {
    this.#stopped = new KafkaError('NOT_LEADER_OR_FOLLOWER', 'this broker is stopping');
    for (const shares of this.#byPartition.values()) for (const share of shares) share.close(this.#stopped);
  }

  #create(groupId: string, client: string, partition: Partition): SharePartition {
    const group = this.#groups.get(groupId) ?? this.#newGroup(groupId, client);
    const shares = this.#byPartition.get(partition) ?? new Set();
    const share = new SharePartition(group, partition, this.ports, () => {
      group.partitions.delete(partition);
      if (group.partitions.size === 0) this.#groups.delete(groupId);
      shares.delete(share);
      if (shares.size === 0) this.#byPartition.delete(partition);
    });
    group.partitions.set(partition, share);
    this.#groups.set(groupId, group);
    this.#byPartition.set(partition, shares.add(share));
    return share;
  }

  #newGroup(id: string, owner: string): ServedGroup {
    let known: { readonly image: MetadataImage; readonly settings: ShareGroupSettings } | undefined;
    return {
      id,
      owner,
      client: owner,
      partitions: new Map(),
      deadLetters: { records: 0, requests: 0, failedRequests: 0 },
      settings: () => {
        const image = this.#options.image();
        if (known?.image !== image) known = { image, settings: this.#settingsIn(image, id) };
        return known.settings;
      },
    };
  }

  #settingsIn(image: MetadataImage, groupId: string): ShareGroupSettings {
    const hasDeadLetters = (image.features.get(SHARE_VERSION) ?? 0) >= FIRST_VERSION_WITH_DEAD_LETTERS;
    return shareGroupSettings(
      this.#options.settings(),
      image.configs(ConfigResourceType.GROUP, groupId),
      hasDeadLetters,
    );
  }

  /**
   * Marks the group's state as stale, because an administrator may have altered its offsets while an unresponsive
   * member still had an open session.
   */
  #sessionOpened({ groupId }: ShareMember): void {
    for (const share of this.#groups.get(groupId)?.partitions.values() ?? []) share.markStale();
  }

  #sessionEnded({ groupId, memberId }: ShareMember, isGraceful: boolean): void {
    if (!isGraceful) this.ports.stats.evictions++;
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    const shares = group.partitions.values();
    this.ports.timeBudget.run(group.owner, () => {
      const { value: share } = shares.next();
      share?.release(memberId, !isGraceful);
      // When the group's last session ends, discard its in-memory state, because an administrator may alter the offsets
      // of an empty group.
      if (!this.sessions.hasGroup(groupId)) share?.abandon();
      return share !== undefined;
    });
  }
}
