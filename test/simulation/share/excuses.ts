/**
 * Works out which share group anomalies can be explained by the partition data losses that the simulation accepts as
 * unavoidable.
 */
import { records } from '../../../protocol/records/batch.ts';
import { shareRecordSerde } from '../../../src/broker/coordinator/share/share-records.ts';
import type { TroubledCluster } from '../cluster/troubled-cluster.ts';
import type { Excuses } from './history.ts';
import { TOPIC } from './worker.ts';

export function excusesOf({ losses, time }: TroubledCluster): Excuses {
  const startMs = time.now() - Math.floor(time.monotonic());
  const lostStates = losses.excused
    .flatMap(({ partition, batches }) => (partition.startsWith('__share_group_state-') ? batches : []))
    .flatMap((batch) =>
      [...records(batch)].flatMap(({ key, value }) => {
        const state = shareRecordSerde.decode(key, value);
        return state?.value ? [{ ...state.key, ...state.value, writtenMs: batch.baseTimestamp - startMs }] : [];
      }),
    );
  const placeOf = (record: string) => record.split(':').map(Number) as [partition: number, offset: number];
  return {
    isLost(record) {
      const [partition, offset] = placeOf(record);
      return losses.took(`${TOPIC}-${partition}`, offset);
    },
    hasLostState(record, confirmedMs) {
      const [partition, offset] = placeOf(record);
      return lostStates.some(
        (state) =>
          state.partition === partition &&
          state.writtenMs <= confirmedMs &&
          (offset < state.startOffset ||
            state.stateBatches.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)),
      );
    },
  };
}
