import { findPartition } from '../../../metadata/image/image.ts';
import { epochOfLoaded, type Position, type Rewind } from '../../lost-offsets.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { storedValue } from './offset-store.ts';

/** Lowers an offset to the end of its epoch. It keeps the client's leader epoch, which may reveal an earlier loss to the client. */
export function rewound<T extends { offset: number }>(committed: T, { endOffset }: Rewind): T {
  return { ...committed, offset: Math.min(committed.offset, endOffset) };
}

/** Stores the outcome of checks (see `LostOffsets`), unless the group has committed other offsets meanwhile. */
export function rewindOffsets(state: GroupState, checked: ReadonlyMap<Position, Rewind>): GroupWrite<void> {
  const records: GroupRecord[] = [];
  for (const [{ groupId, topic, partition, offset, seenEpoch }, rewind] of checked) {
    const committed = state.offsets.get(groupId, topic, partition);
    if (committed?.offset !== offset || committed.seenEpoch !== seenEpoch) continue;
    // The later record wins, so a rewind would discard the offset of an open transaction.
    if (state.offsets.hasPending(groupId, topic, partition)) continue;
    const value = storedValue({ ...rewound(committed, rewind), seenEpoch: rewind.lossEpoch });
    records.push({ kind: 'offsetCommit', key: { group: groupId, topic, partition }, value });
  }
  return { records, response: undefined, isDivisible: true };
}

/** Gives an epoch to the offsets that were stored without one, so that they are checked after a loss. */
export function storeMissingEpochs(state: GroupState): GroupWrite<void> {
  const image = state.image();
  const records: GroupRecord[] = [];
  for (const group of state.offsets.groupIds()) {
    for (const [topic, partition, committed] of state.offsets.partitionsOf(group)) {
      // No loss can lower the offset 0.
      if (committed.seenEpoch >= 0 || committed.offset <= 0) continue;
      if (state.offsets.hasPending(group, topic, partition)) continue;
      const registration = findPartition(image, { topic, partition });
      if (registration === undefined) continue;
      const value = storedValue({ ...committed, seenEpoch: epochOfLoaded(image, registration) });
      records.push({ kind: 'offsetCommit', key: { group, topic, partition }, value });
    }
  }
  return { records, response: undefined, isDivisible: true };
}
