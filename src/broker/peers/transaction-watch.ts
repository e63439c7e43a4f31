import { ErrorCode } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { requestError } from '../../client/errors.ts';
import type { Brokers, CoordinatorMetadata } from '../../client/resources/coordinator-listing.ts';
import { askCoordinators, type OpenTransaction, transactionKey } from '../../client/transactions/open-transactions.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { adviceLine, suggest } from '../../common/text/advice.ts';
import { count, shellCommand, someOf } from '../../common/text/wording.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { BrokerClient } from './broker-client.ts';

interface TransactionWatchOptions extends ImagePorts {
  readonly replicas: Pick<ReplicaManager, 'all' | 'find'>;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
}

const CHECK_INTERVAL_MS = 10_000;
/** The maximum number of topics that a finding lists by name. */
const MAX_NAMED = 10;

/**
 * Reports hanging transactions in the partitions that this broker leads (ADR 0296). Coordinators are asked only about
 * transactions that are open at two consecutive checks, so short transactions cause no requests.
 */
export class TransactionWatch {
  readonly #options: TransactionWatchOptions;
  readonly #tasks: BackgroundTasks;
  /** The keys of the transactions that were open at the last check. */
  #seen = new Set<string>();
  #hanging: readonly OpenTransaction[] = [];
  /** Why the last check failed, if it did. */
  #failure: string | undefined;

  constructor(options: TransactionWatchOptions) {
    this.#options = options;
    this.#tasks = new BackgroundTasks(options.clock, options.logger);
  }

  start(): void {
    this.#tasks.every(CHECK_INTERVAL_MS, 'check for hanging transactions', () => this.#check());
  }

  stop(): void {
    this.#tasks.stop();
  }

  /** The message omits topic names, because `/health` is unauthenticated. */
  problems(): string[] {
    const { length } = this.#stillHanging();
    if (length === 0) return [];
    return [
      `read_committed consumers are blocked by ${count(length, 'hanging transaction')}: samsa cluster shows the fix`,
    ];
  }

  /** Whether the last check found that the transaction which starts at this offset hangs. */
  hangsAt({ topic, partition }: TopicPartition, offset: number): boolean {
    return this.#hanging.some(
      (each) => each.topic === topic && each.partition === partition && each.startOffset === offset,
    );
  }

  findings(): Finding[] {
    const { nodeId } = this.#options;
    const findings: Finding[] = [];

    const hanging = this.#stillHanging();
    if (hanging.length > 0) findings.push(hangingFinding(hanging));

    if (this.#failure !== undefined) {
      const text = `broker ${nodeId} could not check whether its open transactions hang: ${this.#failure}`;
      const advice = 'Check that all brokers are running. With ACLs, add the user of the nodes to super.users.';
      findings.push({ status: 'warning', text, advice });
    }
    return findings;
  }

  async #check(): Promise<void> {
    const open = this.#openTransactions();
    const longRunning = open.filter((each) => this.#seen.has(transactionKey(each)));
    this.#seen = new Set(open.map(transactionKey));

    const reported = new Set(this.#hanging.map(transactionKey));
    try {
      const checked = await askCoordinators(this.#brokers(), longRunning);
      this.#hanging = checked.filter(({ transactionalId }) => transactionalId === null);
      this.#failure = undefined;
    } catch (failure) {
      // Keep the earlier result, which remains true while those transactions are open.
      this.#failure = requestError(failure).message;
    }

    const found = this.#stillHanging().filter((each) => !reported.has(transactionKey(each)));
    if (found.length === 0) return;
    const finding = hangingFinding(found);
    this.#options.logger.warn({ transactions: found.slice(0, MAX_NAMED) }, `${finding.text}. ${adviceLine(finding)}`);
  }

  #openTransactions(): OpenTransaction[] {
    const open: OpenTransaction[] = [];
    for (const { isLeader, log, topicPartition } of this.#options.replicas.all()) {
      // The transactions in a mirror partition have their coordinators in the source cluster.
      if (!isLeader || log.producers.ongoingCount === 0 || log.config.mirror !== null) continue;
      const { topic, partition } = topicPartition;
      for (const { producerId, currentTransactionFirstOffset } of log.producers.ongoing()) {
        open.push({ topic, partition, producerId, startOffset: currentTransactionFirstOffset });
      }
    }
    return open;
  }

  /** Omits the transactions that have been aborted since the check, or that ended normally during it. */
  #stillHanging(): OpenTransaction[] {
    return this.#hanging.filter(({ topic, partition, producerId, startOffset }) => {
      const found = this.#options.replicas.find(topic, partition);
      return found?.isLeader === true && found.log.producers.transactionFirstOffset(producerId) === startOffset;
    });
  }

  /** Uses `BrokerClient`, because a single node may be unable to reach its own advertised address. */
  #brokers(): Brokers<Pick<BrokerLink, 'send'>> {
    const { image, brokerClient } = this.#options;
    return {
      metadata: async (topics) => metadataOf(image(), topics),
      broker: async (id) => ({ send: (api, body) => brokerClient.send(id, api, body, 'transaction checks') }),
    };
  }
}

function metadataOf({ brokers, topicsByName }: MetadataImage, topics: readonly string[]): CoordinatorMetadata {
  return {
    brokers: [...brokers.values()].filter(({ fenced }) => !fenced).map(({ id }) => ({ nodeId: id })),
    topics: topics.map((name) => ({
      name,
      errorCode: ErrorCode.NONE,
      partitions: Array.from(topicsByName.get(name)?.partitions ?? [], ([partitionIndex, { leader, leaderEpoch }]) => ({
        partitionIndex,
        leaderId: leader,
        leaderEpoch,
      })),
    })),
  };
}

function hangingFinding(hanging: readonly OpenTransaction[]): Finding {
  const places = someOf(hanging.map((each) => `${partitionName(each)} at offset ${each.startOffset}`));
  const topics = [...new Set(hanging.map(({ topic }) => topic))];
  const scope = topics.length > MAX_NAMED ? [] : topics;
  return {
    status: 'problem',
    text: `read_committed consumers are blocked by ${count(hanging.length, 'hanging transaction')}: ${places}`,
    advice: 'A transaction that its coordinator has lost, as after a power failure, never times out.',
    commands: [suggest('Abort it', shellCommand`samsa cluster abort-hanging ${scope}`)],
    topics: topics.slice(0, MAX_NAMED),
  };
}
