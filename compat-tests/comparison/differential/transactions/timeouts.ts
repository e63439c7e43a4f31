/** Scenarios in which transactions time out. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Context, described, TOPIC, versions } from './common.ts';

export async function timeouts({ ask, note, request, start, settled }: Context) {
  for (const version of [4, 5]) {
    const producer = await start(`slow-${version}`, { timeoutMs: 100 });
    await producer.send(TOPIC, 0, ['a']);
    await settled(producer.transactionalId);
    await described(ask, 'after its timeout', [producer.transactionalId]);
    const end = { ...producer.identity, committed: true };
    await ask('txn: commit after the timeout', 'EndTxn', version, end);
    await ask('txn: abort after the timeout', 'EndTxn', version, { ...end, committed: false });
    await ask('txn: init after the timeout', 'InitProducerId', 4, {
      transactionalId: producer.transactionalId,
      transactionTimeoutMs: 100,
    });
  }
  // EndTxn races with the transaction timeout. Whichever comes first, the client must be told the actual outcome.
  const races = versions(0, 19).map(async (race) => {
    const producer = await start(`race-${race}`, { timeoutMs: 300 });
    await producer.send(TOPIC, race % 4, ['a']);
    await sleep(250 + race * 15);
    const { errorCode } = await request('EndTxn', 5, { ...producer.identity, committed: true });
    const how = await settled(producer.transactionalId);
    return (errorCode === 0) === (how === 'CompleteCommit') ? 'the truth' : `error ${errorCode}, but ${how}`;
  });
  note('txn: the error when a commit races the timeout', [...new Set(await Promise.all(races))]);
}
