import { LeaderRecoveryState } from '../../../protocol/constants.ts';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { byTopicId } from '../../../protocol/topic-partition.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type {
  AlteredPartition,
  AlteredTopic,
  PartitionAlteration,
  PartitionAlterations,
} from '../metadata/control/alter-partition.ts';
import type { AlteredIsr, IsrChange } from './leader.ts';
import { logPartitions } from './log-partitions.ts';

export interface IsrChangesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly brokerId: number;
  readonly brokerEpoch: () => number;
  /** Sends AlterPartition to the active controller. */
  readonly alterPartitions: (request: PartitionAlterations) => Promise<readonly AlteredTopic[]>;
}

interface Waiting {
  readonly change: IsrChange;
  readonly resolve: (altered: AlteredIsr) => void;
  readonly reject: (error: KafkaError) => void;
}

const FIRST_RETRY_MS = 50;
/**
 * The maximum delay between retries. Some failures, such as a missing CLUSTER_ACTION permission, persist until an
 * administrator fixes them.
 */
const MAX_RETRY_MS = 10_000;
/** Controller errors after which an ISR change is not retried. Any other error causes a retry. */
const FINAL: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_LEADER_EPOCH',
  'INELIGIBLE_REPLICA',
  'INVALID_REQUEST',
  'INVALID_UPDATE_VERSION',
  'NEW_LEADER_ELECTED',
  'OPERATION_NOT_ATTEMPTED',
  'UNKNOWN_TOPIC_ID',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);

/**
 * Sends ISR changes to the controller. One request is in flight at a time; it batches all queued changes and is retried
 * until the controller accepts or rejects them. Corresponds to Kafka's `AlterPartitionManager`.
 */
export class IsrChanges {
  readonly #options: IsrChangesOptions;
  #waiting: Waiting[] = [];
  #isSending = false;
  #retry: Timer | undefined;
  #retries = 0;
  #isStopped = false;

  constructor(options: IsrChangesOptions) {
    this.#options = options;
  }

  /** Submits an ISR change to the controller. Rejects with a `KafkaError` if the controller refuses it. */
  alter(change: IsrChange): Promise<AlteredIsr> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ change, resolve, reject });
      this.#send();
    });
  }

  /** Stops sending requests to the controller. The promises for changes that are still queued will never settle. */
  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
  }

  #send(): void {
    if (this.#isSending || this.#isStopped || this.#waiting.length === 0) return;
    this.#isSending = true;
    const sent = this.#waiting;
    this.#waiting = [];
    void this.#request(sent).then((undecided) => {
      this.#waiting.unshift(...undecided);
      if (undecided.length === 0) {
        this.#retries = 0;
        this.#goOn();
      } else if (!this.#isStopped) {
        const backoffMs = exponentialBackoff(FIRST_RETRY_MS, MAX_RETRY_MS, this.#retries++);
        this.#retry = this.#options.clock.after(backoffMs, () => this.#goOn());
      }
    });
  }

  #goOn(): void {
    this.#isSending = false;
    this.#send();
  }

  /** Sends one AlterPartition request, and resolves with the changes that must be retried. */
  async #request(sent: readonly Waiting[]): Promise<readonly Waiting[]> {
    const { brokerId, brokerEpoch, alterPartitions, logger } = this.#options;
    const changes = sent.map(({ change: { name: _, before: __, ...change } }) => change);
    const topics = byTopicId<PartitionAlteration>(
      changes.map((change) => [change.topicId, { ...change, leaderRecoveryState: LeaderRecoveryState.RECOVERED }]),
    );
    try {
      const response = await alterPartitions({ brokerId, brokerEpoch: brokerEpoch(), topics });
      const altered = new Map<string, AlteredPartition>();
      for (const { topicId, partitions } of response) {
        for (const each of partitions) altered.set(`${topicId}/${each.partitionIndex}`, each);
      }
      const responseTo = ({ change }: Waiting) => altered.get(`${change.topicId}/${change.partitionIndex}`);
      this.#log(sent.flatMap((each) => (responseTo(each)?.partition == null ? [] : [each.change])));
      return sent.filter((each) => !settle(each, responseTo(each)));
    } catch (err) {
      logger.warn({ err }, 'AlterPartition failed; retrying');
      return sent;
    }
  }

  #log(changes: readonly IsrChange[]): void {
    for (const [what, alike] of Map.groupBy(changes, describeChange)) {
      const names = alike.map(({ name }) => name);
      logPartitions(this.#options.logger, names, (where) => `${what} of ${where}`);
    }
  }
}

/** Describes an ISR change for a log message, such as "broker 3 joined the in-sync replicas". */
function describeChange({ before, newIsr }: IsrChange): string {
  const isr = newIsr.map(({ brokerId }) => brokerId);
  const joined = isr.filter((id) => !before.includes(id));
  const changed = joined.length > 0 ? joined : before.filter((id) => !isr.includes(id));
  const brokers = `${changed.length > 1 ? 'brokers' : 'broker'} ${changed.join(', ')}`;
  return `${brokers} ${joined.length > 0 ? 'joined' : 'left'} the in-sync replicas`;
}

/** Settles the change's promise. Returns false if the change must be retried. */
function settle({ change, resolve, reject }: Waiting, altered: AlteredPartition | undefined): boolean {
  if (altered === undefined) return false;
  const { error, partition } = altered;
  if (partition !== null) resolve(partition);
  else if (FINAL.has(error)) {
    const name = `partition ${change.partitionIndex} of topic ${change.topicId}`;
    reject(new KafkaError(error, `the controller rejected a change to the in-sync replicas of ${name}: ${error}`));
  } else return false;
  return true;
}
