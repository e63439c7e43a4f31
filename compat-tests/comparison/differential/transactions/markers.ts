/**
 * Scenarios in which transaction markers are written by someone other than the coordinator, as when an administrator
 * aborts a hanging transaction.
 */
import type { EntryOf } from '../../../harness/raw/connection.ts';
import { type Context, producers, TOPIC } from './common.ts';

type Marker = EntryOf<'WriteTxnMarkers', 'markers'>;

export async function markers({ ask, start }: Context) {
  const write = (what: string, version: number, ...list: Marker[]) =>
    ask(`txn: markers ${what}`, 'WriteTxnMarkers', version, {
      markers: list.map((each) => ({
        transactionResult: false,
        coordinatorEpoch: 0,
        transactionVersion: version === 2 ? 2 : 0,
        topics: [{ name: TOPIC, partitionIndexes: [3] }],
        ...each,
      })),
    });
  for (const version of [1, 2]) {
    // The transaction is left open. Its coordinator does not know about the markers written here, and would be unable
    // to write its own markers afterward.
    const producer = await start(`marked-${version}`, { timeoutMs: 600_000 });
    await producer.send(TOPIC, 3, ['a', 'b']);
    const { producerId, producerEpoch } = producer;
    const marker = (more?: Marker) => ({ producerId, producerEpoch, ...more });
    await write('as an empty list', version);
    await write('at an old epoch', version, marker({ producerEpoch: producerEpoch - 1 }));
    await write('for unknown partitions', version, marker({ topics: [{ name: TOPIC, partitionIndexes: [9] }] }));
    await write('of a producer that never wrote', version, marker({ producerId: producerId + 10_000 }));
    await write('at the same epoch', version, marker());
    await write('at the same epoch again', version, marker());
    await write('at the next epoch', version, marker({ producerEpoch: producerEpoch + 1 }));
    await write('of a newer coordinator', version, marker({ producerEpoch: producerEpoch + 2, coordinatorEpoch: 5 }));
    await write('of an older coordinator', version, marker({ producerEpoch: producerEpoch + 3, coordinatorEpoch: 2 }));
    await producers(ask, `after markers of version ${version}`, [{ name: TOPIC, partitionIndexes: [3] }]);
  }
}
