/** Extracts from the timeline what happened to one input, in order: its delivery, its effects, its commit and the exit. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import type { Item } from '../outputs/item.ts';
import { COMMITS, type Entry, type Trait } from '../run/history.ts';
import type { CallEvent } from '../run/http-api.ts';
import type { Evidence } from './evidence.ts';
import { type Origins, originsOf } from './origins.ts';

/** A record, or the number of a `--drive` request. It has neither if the application finds its own input. */
export interface Input {
  readonly record?: Item;
  readonly request?: number | undefined;
}

/** The first event of an attempt to process an input. */
type Delivery =
  | 'fetched'
  /** It was delivered before, and then a write failed or the application was restarted. */
  | 'redelivered'
  /** A share group has delivered it. Its acknowledgement is not visible. */
  | 'acquired'
  | 'requested'
  /** The application finds its own input, so the attempt is the whole life of the first instance. */
  | 'started';

/** These last for a while, so they also apply to an input that arrives later. */
const CONDITIONS = ['dependency-down', 'broker-down', 'terminated', 'backlog', 'rebalances', 'bad-record'] as const;

export type RecordEvent =
  | Delivery
  | (typeof CONDITIONS)[number]
  // The calls that stem from the input. One that is repeated before the commit becomes `call-repeated`.
  | 'call-succeeded'
  | 'call-failed'
  | 'call-abandoned'
  | 'call-unconfirmed'
  | 'call-dropped'
  | 'call-repeated'
  /** A call that has failed is made again, after the commit. */
  | 'late-retry'
  // The trace has no record contents, so these stand for any Produce request or transaction.
  | 'write-refused'
  | 'write-dropped'
  | 'aborted'
  /** An offset beyond the record is committed, or the request is acknowledged. */
  | 'committed'
  | 'exited'
  // Whether the instance was replaced, or got through its input. Only the calls for a committed input can follow.
  | 'restarted'
  | 'finished';

/** Events in this order, with any others between them. A list within it stands for any one of its events. */
export type Sequence = readonly (RecordEvent | readonly RecordEvent[])[];

/** Each input costs a pass over the timeline, so this limits the items per output, and the inputs per item. */
export const MAX_EXAMINED = 16;

export const CONSUMED: readonly RecordEvent[] = ['fetched', 'redelivered'];
/** The events after which an effect of the input has not happened, or the application cannot know that it has. */
export const FAILURES: readonly RecordEvent[] = [
  'call-failed',
  'call-abandoned',
  'call-unconfirmed',
  'write-refused',
  'dependency-down',
  'broker-down',
];

const CALL_EVENTS: Partial<Record<CallEvent['outcome'], RecordEvent>> = {
  'HTTP 500': 'call-failed',
  abandoned: 'call-abandoned',
  'response lost': 'call-unconfirmed',
  'never applied': 'call-dropped',
};

const NOTHING_IGNORED: readonly string[] = [];
const recordsOf = memoize(({ records }: Origins) => new Set(records));

export function track(input: Input, evidence: Evidence): Pick<Tracker, 'events' | 'entries'> {
  return new Tracker(input, evidence);
}

class Tracker {
  /** The events of the last attempt to process the input before its commit. Empty if it was never delivered. */
  events: RecordEvent[] = [];
  /** The requests and calls that involve the input, in all attempts. */
  readonly entries: Entry[] = [];
  readonly #input: Input;
  readonly #evidence: Evidence;
  /** Whether the attempt is still in progress. */
  #isOpen = false;
  #isCommitted = false;
  #isInTransaction = false;
  readonly #conditions = new Set<RecordEvent>();
  /** For each call that has failed, the index of its event. */
  readonly #failedCalls = new Map<string, number>();

  constructor(input: Input, evidence: Evidence) {
    this.#input = input;
    this.#evidence = evidence;
    if (input.record === undefined) this.#begin(input.request === undefined ? 'started' : 'requested');

    for (const entry of evidence.timeline) {
      const { trait, request, hasFailed = false, call, driven } = entry;
      if (trait !== undefined) this.#addAction(trait);
      if (driven !== undefined) this.#addDriven(driven);
      const isInvolved = (request && this.#addRequest(request, hasFailed)) || (call && this.#addCall(call));
      if (isInvolved) this.entries.push(entry);
    }
    this.#end('finished');
  }

  #begin(delivery: Delivery): void {
    if (this.#isCommitted) return;
    this.events = [delivery, ...this.#conditions];
    this.#isOpen = true;
    this.#failedCalls.clear();
  }

  #push(event: RecordEvent): void {
    if (this.#isOpen) this.events.push(event);
  }

  #end(event: 'restarted' | 'finished'): void {
    this.#push(event);
    this.#isOpen = false;
  }

  #commit(): void {
    if (!this.#isCommitted) this.#push('committed');
    this.#isCommitted = true;
  }

  #addAction(trait: Trait): void {
    const condition = CONDITIONS.find((each) => each === trait);
    if (condition !== undefined) {
      this.#conditions.add(condition);
      this.#push(condition);
    } else if (trait === 'outage-over') {
      this.#conditions.delete('dependency-down');
      this.#conditions.delete('broker-down');
    } else if (trait === 'stalled' || trait === 'retry-loop') {
      // A stalled application gets SIGTERM. That cannot have affected an input that it had committed long before.
      if (this.#isCommitted) this.#end('finished');
      else this.#push('terminated');
    } else if (trait === 'exited') {
      this.#push('exited');
    } else if (trait === 'restarted') {
      this.#conditions.delete('terminated');
      this.#isInTransaction = false;
      this.#end('restarted');

      const { request } = this.#input;
      const isRetried = request !== undefined && (this.#evidence.requests.get(request)?.attempts ?? 0) > 1;
      if (isRetried) this.#begin('redelivered');
    }
  }

  /** Requests are sent one at a time, so each begins when the previous one has ended. */
  #addDriven(number: number): void {
    const { request } = this.#input;
    if (request === undefined) return;
    if (number < request) this.#begin('requested');
    else this.#commit();
  }

  /** Returns whether the request involves the input. */
  #addRequest({ api, partitions, outcome, committed }: NonNullable<Entry['request']>, hasFailed: boolean): boolean {
    const isPending = this.#isOpen && !this.#isCommitted;
    if (api === 'Produce') {
      if (hasFailed) this.#push(outcome === 'closed' ? 'write-dropped' : 'write-refused');
      return hasFailed && isPending;
    }
    if (api === 'EndTxn' && !hasFailed) {
      if (committed === false) this.#push('aborted');
      else if (this.#isInTransaction) this.#commit();
      const wasInTransaction = this.#isInTransaction;
      this.#isInTransaction = false;
      return wasInTransaction || (committed === false && isPending);
    }

    const { topic, partition = 0, offset = 0 } = this.#input.record ?? {};
    const own = partitions.find((each) => each.topic === topic && each.partition === partition);
    if (own === undefined) return false;

    const isApplied = own.error === null && outcome !== 'closed';
    const isPast = (own.offset ?? 0) > offset;
    if (!COMMITS.includes(api)) {
      const isDelivery = isApplied && !isPast && offset < (own.endOffset ?? 0);
      if (isDelivery) this.#addDelivery(api);
      return isDelivery;
    }

    if (!isPast || this.#isCommitted) return false;
    if (!isApplied || hasFailed) return true;
    if (api === 'OffsetCommit') this.#commit();
    else this.#isInTransaction = true;
    return true;
  }

  #addDelivery(api: string): void {
    // A client also fetches a record again that it has only prefetched, as after a rebalance.
    const isRetry = this.events.some((each) => ['restarted', 'redelivered', ...FAILURES].includes(each));
    if (api === 'Fetch') this.#begin(isRetry ? 'redelivered' : 'fetched');
    // A ShareFetch returns whole batches, so it does not show that one of their records is delivered again.
    else if (!isRetry) this.#begin('acquired');
    else this.events = [];
  }

  /** Returns whether the call involves the input. */
  #addCall({ items, outcome }: CallEvent): boolean {
    const { isOwn, isCertain, name } = this.#attribute(items);
    if (!isOwn || !(this.#isOpen || this.#isCommitted)) return false;

    // An application that has stored a committed input can make its call after a restart.
    if (!this.#isOpen) {
      if (typeof outcome === 'number' && isCertain) this.events.push('call-succeeded');
      return isCertain;
    }

    const failure = outcome === 'abandoned' ? undefined : this.#failedCalls.get(name);
    if (failure !== undefined) {
      this.#failedCalls.delete(name);
      if (this.#isCommitted) this.#push('late-retry');
      // The API has applied an unconfirmed call, so its retry may get another response than the application expects.
      else if (this.events[failure] !== 'call-unconfirmed') this.events[failure] = 'call-repeated';
    }

    // A status from 400 to 499 is the API's decision about the input, which the reference has too.
    const event = typeof outcome === 'number' && outcome >= 500 ? 'call-failed' : CALL_EVENTS[outcome];
    if (event !== undefined) {
      if (items.length > 0) this.#failedCalls.set(name, this.events.length);
      this.#push(event);
    } else if (typeof outcome === 'number' && isCertain) {
      this.#push('call-succeeded');
    }
    return isCertain || event !== undefined || failure !== undefined;
  }

  /** Tells whether a call may stem from the input, and whether it fits no other. A retry has the same `name`. */
  #attribute(items: readonly Item[]): { isOwn: boolean; isCertain: boolean; name: string } {
    const { record } = this.#input;
    const originsOfPart = (item: Item): Origins => originsOf(item, this.#evidence, NOTHING_IGNORED);
    const part = items.find((item) => record === undefined || recordsOf(originsOfPart(item)).has(record));
    if (part === undefined) return { isOwn: items.length === 0, isCertain: false, name: '' };

    const isCertain = record !== undefined && originsOfPart(part).byTopic.every(({ length }) => length === 1);
    // The body of a retry may have a new timestamp, so it is compared only to tell the calls of several inputs apart.
    return { isOwn: true, isCertain, name: isCertain ? `${part.key}` : `${part.key} ${part.value}` };
  }
}
