import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Decision } from '../../runtime/decision.ts';
import { GroupPorts } from '../group-ports.ts';
import type { GroupMetadataValue, GroupRecord } from '../group-records.ts';
import type { ClassicGroup } from './group.ts';
import { groupFromRecord, newClassicGroup } from './group-record.ts';

export type GroupDecision<T = void> = Decision<GroupRecord, T>;

export interface ClassicGroupsOptions {
  /**
   * Returns the group's persisted metadata. Returns null if the group has only committed offsets, and undefined if
   * there is no such classic group.
   */
  saved(groupId: string): GroupMetadataValue | null | undefined;
  /** Called when a group has been restored from its record. */
  onRestored(group: ClassicGroup): void;
}

/** The in-memory classic groups of one __consumer_offsets partition. */
export class ClassicGroups extends GroupPorts {
  /**
   * Member epochs from before a downgrade to classic, keyed by group ID and member ID. Until the next generation
   * starts, members can use them to commit offsets and revoke partitions.
   */
  readonly formerEpochs = new Map<string, ReadonlyMap<string, number>>();
  readonly saved: ClassicGroupsOptions['saved'];
  readonly #onRestored: ClassicGroupsOptions['onRestored'];
  readonly #live = new Map<string, ClassicGroup>();

  constructor(ports: GroupPorts, options: ClassicGroupsOptions) {
    super(ports);
    this.saved = options.saved;
    this.#onRestored = options.onRestored;
  }

  /** Returns the group, restoring it from its record if it is not in memory. */
  get(groupId: string): ClassicGroup | undefined {
    const live = this.#live.get(groupId);
    if (live !== undefined) return live;
    const saved = this.saved(groupId);
    if (saved === undefined) return undefined;
    const group = this.peek(groupId, saved);
    if (saved === null) return group;
    this.#live.set(groupId, group);
    this.#onRestored(group);
    return group;
  }

  /** Keeps a group in memory once a member joins it. It may have had only committed offsets until now. */
  keep(group: ClassicGroup): void {
    if (!this.#live.has(group.groupId)) this.#live.set(group.groupId, group);
  }

  /** Returns a group for read-only access, without caching it in memory. */
  peek(groupId: string, saved: GroupMetadataValue | null): ClassicGroup {
    const live = this.#live.get(groupId);
    if (live !== undefined) return live;
    return saved === null ? newClassicGroup(groupId, this.clock.now()) : groupFromRecord(groupId, saved);
  }

  /**
   * Checks that a member's generation ID is valid for the group.
   * @throws ILLEGAL_GENERATION if it is not
   */
  checkGeneration({ groupId, generationId: current }: ClassicGroup, memberId: string, generationId: number): void {
    if (generationId === current || generationId === this.formerEpochs.get(groupId)?.get(memberId)) return;
    throw new KafkaError('ILLEGAL_GENERATION', `group ${groupId} is in generation ${current}, not ${generationId}`);
  }

  countWaiting(): number {
    let count = 0;
    for (const group of this.#live.values()) count += group.numAwaiting;
    return count;
  }

  /** Creates a group in memory. The caller must write its first record. */
  create(groupId: string): ClassicGroup {
    const group = newClassicGroup(groupId, this.clock.now());
    this.#live.set(groupId, group);
    return group;
  }

  /**
   * Removes a group that was deleted or moved to another broker. Returns it so that the caller can complete its pending
   * requests.
   */
  drop(groupId: string): ClassicGroup | undefined {
    const group = this.#live.get(groupId);
    this.#live.delete(groupId);
    this.formerEpochs.delete(groupId);
    group?.transition('DEAD', this.clock.now());
    return group;
  }

  liveGroups(): ClassicGroup[] {
    return [...this.#live.values()];
  }
}

export function sessionTimer(groupId: string, memberId: string): string {
  return `heartbeat-${groupId}-${memberId}`;
}

export function joinTimer(groupId: string): string {
  return `join-${groupId}`;
}

export function syncTimer(groupId: string): string {
  return `sync-${groupId}`;
}
