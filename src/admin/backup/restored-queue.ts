/**
 * Leaves each job of a restored queue in one place (ADR 0130). A backup reads a queue's positions before its topics, so a
 * job that fails in between is both unfinished and a retry or a dead letter.
 *
 * The first of these places keeps a job: its unresolved dead letter, its scheduled retry, its last unfinished record in
 * the retry topic, and its original record. A place loses a job only to one that still has it, so no job is lost.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { MAX_COPIED_STATES } from '../../../protocol/samsa/queues.ts';
import { retryOriginOf } from '../../../protocol/samsa/retry-origin.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Position } from '../../client/consume/fetch.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import { dlqHeader, resolvedInCopy, resolvedTopicOf } from '../../client/share/dead-letter-log.ts';
import { type Job, jobIn, jobKey, originalTest, originOf } from '../../client/share/dead-letters.ts';
import { defaultDeadLetterTopic } from '../../client/share/failure-defaults.ts';
import { merged, type Range, rangesOf, without } from '../../client/share/offset-ranges.ts';
import { CONFIG_OF } from '../../client/share/queue-settings.ts';
import { fromRetry } from '../../client/share/retry-topic.ts';
import type { RecordStates } from '../../client/share/share-offsets.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { GroupConfigs } from '../copy/group-configs.ts';
import type { GroupOffset } from '../copy/group-offsets.ts';
import type { PendingMessage } from '../copy/pending-messages.ts';
import type { Warn } from '../copy/refusals.ts';
import type { PartitionScan } from './partition-scan.ts';
import { restoredRecords } from './restored-records.ts';

/** Kafka's delivery states. A copied record that is not available is finished. */
const AVAILABLE = 0;
const ARCHIVED = 4;

export interface RestoredTopics {
  /** The partitions of the topics that keep their names. Retries and letters name no others. */
  readonly scans: ReadonlyMap<string, readonly PartitionScan[]>;
  /** The cluster's other topics. */
  readonly others: ReadonlySet<string>;
  readonly signal: AbortSignal;
  readonly warn: Warn;
}

/** Call `readLetters`, then `keepsRetry` for each scheduled retry, and then `positions`. */
export class RestoredQueue {
  readonly name: string;
  readonly #configs: GroupConfigs['configs'];
  readonly #positions: readonly GroupOffset[];
  readonly #topics: RestoredTopics;
  /** The `jobKey` of each job that has a place. */
  readonly #placed = new Set<string>();
  /** The records that retries and letters name, by partition name. */
  readonly #named = new Map<string, { readonly offset: number }[]>();
  /** The `originalTest` of each letter that lacks parts of its job, by the `positionKey` of the record that it names. */
  readonly #incomplete = new Map<string, (record: ConsumedMessage) => boolean>();

  /** @param positions those of this queue in the backup */
  constructor({ group, configs }: GroupConfigs, positions: readonly GroupOffset[], topics: RestoredTopics) {
    this.name = group;
    this.#configs = configs;
    this.#positions = positions;
    this.#topics = topics;
  }

  async readLetters(): Promise<void> {
    const { scans, others, signal } = this.#topics;
    // The first worker adopts the default dead-letter topic, and may have started during the backup.
    const topic = this.#configs[CONFIG_OF.deadLetterTopic]?.trim() ?? defaultDeadLetterTopic(this.name);
    const stateTopic = resolvedTopicOf({ topic });
    // A topic that this restore does not write may list any of the letters as resolved.
    if (others.has(stateTopic)) return;

    await this.#unlessInvalid(topic, async () => {
      const [states] = scans.get(stateTopic) ?? [];
      const isResolved = await resolvedInCopy(
        { queue: this.name, topic },
        states ? restoredRecords(states, signal) : [],
      );
      for (const scan of scans.get(topic) ?? []) {
        for await (const letter of restoredRecords(scan, signal)) {
          if (dlqHeader(letter, 'group') === this.name && !isResolved(letter)) this.#addLetter(letter);
        }
      }
    });
  }

  /** Whether a message for the queue's retry topic is to be scheduled. */
  keepsRetry({ value, headers }: PendingMessage): boolean {
    const origin = retryOriginOf(headers.map((header) => ({ key: String(header.key), value: header.value })));
    return origin === undefined || this.#place({ ...origin, value });
  }

  /** Returns the queue's positions, in which the records of jobs that have another place are finished. */
  async positions(): Promise<GroupOffset[]> {
    const retryTopic = retryTopicOf(this.name);
    const consumed = new Set(this.#positions.map(({ topic }) => topic));
    consumed.delete(retryTopic);
    // A queue without offsets reads the topic with its name.
    if (consumed.size === 0) consumed.add(this.name);

    const positions = new Map(this.#positions.map((each) => [partitionName(each), each]));
    for (const scan of [retryTopic, ...consumed].flatMap((topic) => this.#topics.scans.get(topic) ?? [])) {
      const name = partitionName(scan.source);
      const archived = positions.get(name);
      // Retention may have deleted the jobs that were finished during the backup.
      const position = archived ? startingAt(scan.source.startOffset, archived) : this.#initialPosition(scan);
      if (position === undefined) continue;
      if (archived !== undefined) positions.set(name, position);

      await this.#unlessInvalid(name, async () => {
        const isRetries = position.topic === retryTopic;
        const found = await (isRetries ? this.#staleRetries(scan, position) : this.#staleOriginals(scan, position));
        if (found.length > 0) positions.set(name, this.#finishing(position, rangesOf(found)));
      });
    }
    return [...positions.values()];
  }

  #addLetter(letter: ConsumedMessage): void {
    const job = jobIn(letter);
    if (job !== undefined) {
      this.#place(job);
      return;
    }
    this.#name(originOf(letter));
    this.#incomplete.set(positionKey(originOf(letter)), originalTest(letter));
  }

  /** Returns false if the job already has a place. */
  #place(job: Job): boolean {
    const key = jobKey(job);
    if (this.#placed.has(key)) return false;
    this.#placed.add(key);
    this.#name(job);
    return true;
  }

  #name(record: Position): void {
    getOrInsert(this.#named, partitionName(record), () => []).push({ offset: record.offset });
  }

  #hasIncompleteLetter(record: ConsumedMessage): boolean {
    return this.#incomplete.get(positionKey(record))?.(record) === true;
  }

  /** Undefined if the queue skips the records that precede its first read of the partition. */
  #initialPosition({ source: { topic, partition, startOffset } }: PartitionScan): GroupOffset | undefined {
    if (topic !== retryTopicOf(this.name) && this.#configs[CONFIG_OF.startAt] !== 'earliest') return undefined;
    return { group: this.name, topic, partition, offset: startOffset, metadata: '', isShareGroup: true };
  }

  async #staleRetries(scan: PartitionScan, position: GroupOffset): Promise<{ offset: number }[]> {
    const stale: { offset: number }[] = [];
    const lastOffsets = new Map<string, number>();
    const all: Range = [0, Number.POSITIVE_INFINITY];
    for await (const record of restoredRecords(scan, this.#topics.signal, unfinished(position, [all]))) {
      const { message: job } = fromRetry(record);
      const earlier = lastOffsets.get(jobKey(job));
      if (earlier !== undefined) stale.push({ offset: earlier });

      const isKept = (earlier !== undefined || this.#place(job)) && !this.#hasIncompleteLetter(record);
      if (isKept) lastOffsets.set(jobKey(job), record.offset);
      else stale.push({ offset: record.offset });
    }
    return stale;
  }

  /** The records are compared, because a topic that was recreated has other jobs at the same offsets. */
  async #staleOriginals(scan: PartitionScan, position: GroupOffset): Promise<{ offset: number }[]> {
    const stale: { offset: number }[] = [];
    const named = rangesOf(this.#named.get(partitionName(position)) ?? []);
    for await (const record of restoredRecords(scan, this.#topics.signal, unfinished(position, named))) {
      if (this.#placed.has(jobKey(record)) || this.#hasIncompleteLetter(record)) stale.push({ offset: record.offset });
    }
    return stale;
  }

  #finishing(position: GroupOffset, stale: readonly Range[]): GroupOffset {
    const states = [...statesWithout(position, stale), ...stale.map((range) => stateOf(range, ARCHIVED, 1))];
    states.sort((a, b) => a.firstOffset - b.firstOffset);

    const excess = states[MAX_COPIED_STATES];
    if (excess !== undefined) {
      const place = `${partitionName(position)} from offset ${excess.firstOffset}`;
      this.#warn(place, 'too many have failed since its position was backed up');
    }
    return { ...position, states: states.slice(0, MAX_COPIED_STATES) };
  }

  /** A record that cannot be decoded must not keep the others from being restored. */
  async #unlessInvalid(place: string, read: () => Promise<void>): Promise<void> {
    await read().catch((failure: unknown) => {
      if (!(failure instanceof KafkaError)) throw failure;
      this.#warn(place, `a record cannot be read: ${failure.message}`);
    });
  }

  #warn(place: string, reason: string): void {
    this.#topics.warn(
      `failed jobs of queue ${this.name} in ${place} may get a second series of attempts, because ${reason}`,
    );
  }
}

function startingAt(startOffset: number, position: GroupOffset): GroupOffset {
  if (position.offset >= startOffset) return position;
  return { ...position, offset: startOffset, states: statesWithout(position, [[0, startOffset]]) };
}

function statesWithout({ states = [] }: GroupOffset, removed: readonly Range[]): RecordStates[] {
  return states.flatMap((state) =>
    without([rangeOf(state)], removed).map((range) => stateOf(range, state.deliveryState, state.deliveryCount)),
  );
}

function unfinished({ offset, states = [] }: GroupOffset, wanted: readonly Range[]): Range[] {
  const finished = states.filter(({ deliveryState }) => deliveryState !== AVAILABLE).map(rangeOf);
  return without(wanted, merged([[0, offset], ...finished]));
}

function positionKey(position: Position): string {
  return `${partitionName(position)} ${position.offset}`;
}

function rangeOf({ firstOffset, lastOffset }: RecordStates): Range {
  return [firstOffset, lastOffset + 1];
}

function stateOf([start, end]: Range, deliveryState: number, deliveryCount: number): RecordStates {
  return { firstOffset: start, lastOffset: end - 1, deliveryState, deliveryCount };
}
