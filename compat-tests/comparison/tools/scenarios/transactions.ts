/** Tests kafka-transactions. The producers use raw requests, so that they can leave transactions open or hanging. */
import { test } from 'vitest';
import type { Hidden } from '../../../harness/java/toolbox.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { RawProducer, settled, transactionCoordinator } from '../../../harness/raw/producer.ts';
import { run } from '../transcripts.ts';

/** Masks producer IDs and durations, including their padding. The patterns locate them by the preceding columns. */
const hides: Hidden[] = [
  [/--producer-id \d+/g, '--producer-id <producer>'],
  [/^([a-z][\w-]*\s+\d+\s+)\d+/g, '$1<producer>'],
  [/^(\d+\s+[a-z][\w-]*\s+)\d+/g, '$1<producer>'],
  [/^\d+(?=\s+\d+\s)/g, '<producer>'],
  [/^((?!<producer>).*<ms>\s+)\d+/g, '$1<duration>'],
  [/\s{2,}/g, '  '],
];
const own = { hides };
const sorted = { hides, isSorted: true };

export function transactionScenarios(address: string): void {
  test('kafka-transactions: list, describe, terminate', async () => {
    const raw = await Raw.connect(address);
    const { request } = raw;
    await run('kafka-topics --create --topic booked --partitions 2');
    const open = await RawProducer.init(request, 'booking', { timeoutMs: 600_000 });
    await open.send('booked', 0, ['a', 'b']);
    await open.send('booked', 1, ['c']);
    const ended = await RawProducer.init(request, 'booked-before');
    await ended.send('booked', 0, ['d']);
    await ended.end(true);
    await settled(request, 'booked-before');

    await run('kafka-transactions list', sorted);
    await run('kafka-transactions list --duration-filter 600000', own);
    await run('kafka-transactions list --transactional-id-pattern booked-.*', own);
    await run('kafka-transactions list --transactional-id-pattern (', own);
    for (const id of ['booking', 'booked-before', 'nobody']) {
      await run(`kafka-transactions describe --transactional-id ${id}`, own);
    }
    await run('kafka-transactions describe-producers --topic booked --partition 0', sorted);
    await run('kafka-transactions describe-producers --topic booked --partition 1 --broker-id 1', own);
    await run('kafka-transactions forceTerminateTransaction --transactionalId booking', own);
    await run('kafka-transactions describe --transactional-id booking', own);
    await run('kafka-transactions forceTerminateTransaction --transactionalId nobody', own);
    raw.close();
  });

  test('kafka-transactions: find and abort a hanging transaction', async () => {
    const raw = await Raw.connect(address);
    const { request } = raw;
    await run('kafka-topics --create --topic hung --partitions 3');
    await transactionCoordinator(request, 'ghost');
    const verified = (isVerified: boolean) =>
      run(
        `kafka-configs --alter --broker-defaults --add-config transaction.partition.verification.enable=${isVerified}`,
      );
    await verified(false);
    // Creates a hanging transaction by writing without the coordinator's knowledge, as clients could before KIP-890.
    const ghost = new RawProducer(request, 'ghost');
    Object.assign(ghost, await request('InitProducerId', 4, { transactionalId: null, transactionTimeoutMs: 1000 }));
    const longAgo = { timestamp: Date.now() - 3_600_000, version: 9 };
    for (const partition of [0, 1]) await ghost.send('hung', partition, ['a'], longAgo);
    await verified(true);

    await run('kafka-transactions find-hanging', own);
    await run('kafka-transactions find-hanging --partition 0', own);
    await run('kafka-transactions find-hanging --topic hung', sorted);
    await run('kafka-transactions find-hanging --topic hung --partition 1', own);
    await run('kafka-transactions find-hanging --broker-id 1 --max-transaction-timeout 600', own);
    await run('kafka-transactions abort --topic hung --partition 0', own);
    await run('kafka-transactions abort --topic hung --partition 0 --start-offset 7', own);
    await run('kafka-transactions abort --topic hung --partition 0 --start-offset 0', own);
    const { producerId, producerEpoch } = ghost;
    const known = `--producer-id ${producerId} --producer-epoch ${producerEpoch}`;
    await run(`kafka-transactions abort --topic hung --partition 1 ${known}`, own);
    await run(`kafka-transactions abort --topic hung --partition 1 ${known} --coordinator-epoch 0`, own);
    await run('kafka-transactions find-hanging --topic hung', own);
    await run('kafka-transactions describe-producers --topic hung --partition 0', own);
    raw.close();
  });
}
