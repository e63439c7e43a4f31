/** Scenarios for the ListTransactions, DescribeTransactions and DescribeProducers APIs. */
import type { RequestOf } from '../../../harness/raw/connection.ts';
import { type Context, described, producers, TOPIC, versions } from './common.ts';

export async function listings({ ask, start, settled }: Context) {
  const open = await start('listed-open');
  await open.send(TOPIC, 2, ['a', 'b']);
  await open.send(TOPIC, 1, ['c']);
  for (const committed of [true, false]) {
    const ended = await start(`listed-${committed}`);
    await ended.send(TOPIC, 2, ['d']);
    await ended.end(committed);
    await settled(ended.transactionalId);
  }
  const list = (what: string, version: number, more?: RequestOf<'ListTransactions'>) =>
    ask(`txn: list ${what}`, 'ListTransactions', version, { stateFilters: [], producerIdFilters: [], ...more });
  for (const version of versions(0, 2)) {
    await list('all', version);
    await list('ongoing', version, { stateFilters: ['Ongoing'] });
    await list('completed', version, { stateFilters: ['CompleteCommit', 'CompleteAbort', 'ongoing', 'Nonsense'] });
    await list('of unknown states', version, { stateFilters: ['Nonsense'] });
    await list('of a producer', version, { producerIdFilters: [open.producerId, 77_777] });
  }
  await list('older than 10 minutes', 1, { durationFilter: 600_000, stateFilters: ['Ongoing'] });
  await list('of any duration', 1, { durationFilter: 0, stateFilters: ['Ongoing'] });
  await list('by pattern', 2, { transactionalIdPattern: 'listed-.*' });
  await list('by part of a name', 2, { transactionalIdPattern: 'listed' });
  await list('by an empty pattern', 2, { transactionalIdPattern: '', stateFilters: ['Ongoing'] });
  await list('by a bad pattern', 2, { transactionalIdPattern: '(' });
  await described(ask, 'all kinds', ['listed-open', 'listed-true', 'listed-false', 'nobody', '']);
  await described(ask, 'none', []);
  await producers(ask, 'of all kinds', [
    { name: TOPIC, partitionIndexes: [1, 2, 9] },
    { name: 'missing', partitionIndexes: [0] },
  ]);
  await open.end(true);
}
