import { KafkaError } from '../../../../protocol/errors.ts';
import type { TransactionRules } from '../../log/log.ts';
import type { UncommittedAppend } from '../../replication/leader.ts';
import type { Partition } from '../../replication/partition.ts';
import type { BrokerContext } from '../context.ts';

/** Kafka's default `request.timeout.ms`, which is not configurable in Samsa. */
const TIMEOUT_MS = 30_000;

/**
 * Appends a broker-generated batch as the leader. Resolves when all in-sync replicas have it.
 * @returns a promise that rejects with the same errors as a Produce request with acks=all
 */
export function appendCommitted(
  partition: Partition,
  batch: Buffer,
  rules: TransactionRules,
  { parked }: Pick<BrokerContext, 'parked'>,
): Promise<void> {
  const { leader } = partition;
  leader.checkEnoughInSync();
  return new Promise((resolve, refused) => {
    const appended = ({ lastOffset }: { readonly lastOffset: number }): void => {
      let isOver = false;
      let stopWaiting = (): void => {};
      const end = (settle: () => void): void => {
        isOver = true;
        stopWaiting();
        settle();
      };
      const append: UncommittedAppend = {
        endOffset: lastOffset + 1,
        committed: () => end(resolve),
        refused: (error) => end(() => refused(error)),
      };
      leader.whenCommitted(append);
      if (isOver) return;
      stopWaiting = parked.park({
        operation: 'Produce',
        keys: [partition.name],
        timeoutMs: TIMEOUT_MS,
        isSatisfied: () => isOver,
        complete(isStopping) {
          leader.forget(append);
          const error = isStopping ? 'NOT_LEADER_OR_FOLLOWER' : 'REQUEST_TIMED_OUT';
          refused(
            new KafkaError(error, `the in-sync replicas of ${partition.name} did not replicate the batch in time`),
          );
        },
      });
    };
    partition.startAppend(batch, 'coordinator', { appended, refused }, rules);
  });
}
