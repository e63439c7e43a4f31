/**
 * Kills a broker while many transactions are completing. This leaves open transactions, prepared ones with missing
 * markers, and completed ones. The other broker must complete the prepared transactions with their intended outcome,
 * and keep the open ones open.
 */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { quorumSetting, startBroker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw, type Requester } from '../../harness/raw/connection.ts';
import { RawProducer, settled } from '../../harness/raw/producer.ts';
import { committedValues } from '../../harness/raw/read-committed.ts';
import { until } from '../../harness/wait.ts';
import { java } from './programs.ts';

const topic = 'ending';
const partitions = 16;
const producers = 40;
/**
 * The maximum number of attempts. More than one may be needed, because the kill must happen while there are
 * transactions in every state.
 */
const mostTries = 8;
const settings = ['transaction.state.log.num.partitions=3'];

/**
 * Kills the `maker` broker and starts the `heir` broker on its directory.
 */
export async function unfinished(home: string, maker: Kind, heir: Kind) {
  let left: Map<string, string>;
  for (let tries = 1; ; tries++) {
    const data = join(home, 'data');
    left = await killedWhileEnding(maker, data);
    const found = new Set(left.values());
    if (['Ongoing', 'PrepareCommit', 'PrepareAbort'].every((state) => found.has(state))) break;
    assert.ok(tries < mostTries, `the kill left no such transactions: ${[...found]}`);
    rmSync(data, { recursive: true });
  }
  if (heir === 'kafka') await unregisterKilledBroker(join(home, 'data'));
  const broker = await startBroker({ kind: heir, logDirs: [join(home, 'data')], settings });
  const raw = await Raw.connect(broker.address);
  const { request } = raw;
  try {
    await endsAsMeant(request, left);
    console.log(count([...left.values()]));
  } finally {
    raw.close();
    await broker.stop();
  }
}

/** Kills the broker while transactions are ending. Returns the persisted state of each, by transactional ID. */
async function killedWhileEnding(maker: Kind, data: string) {
  const broker = await startBroker({ kind: maker, logDirs: [data], settings });
  const raw = await Raw.connect(broker.address);
  const { request } = raw;
  const topics = [{ name: topic, numPartitions: partitions, replicationFactor: 1 }];
  await request('CreateTopics', 7, { topics, timeoutMs: 10_000 });
  const all = [];
  for (let at = 0; at < producers; at++) {
    // Half of the transactions are committed and half are aborted. The prefix of the transactional ID shows the
    // intended outcome.
    const producer = await RawProducer.init(request, `${at % 2 === 0 ? 'commit' : 'abort'}-${at}`);
    for (let index = 0; index < partitions; index++) await producer.send(topic, index, [producer.transactionalId]);
    all.push(producer);
  }
  // Leave the last four transactions open. End the others concurrently, so that the broker is killed while they are
  // completing.
  const ends = all
    .slice(0, -4)
    .map(({ identity }) =>
      raw.requestOrClosed('EndTxn', 5, { ...identity, committed: identity.transactionalId.startsWith('commit') }),
    );
  await ends[Math.floor(ends.length / 2)];
  await broker.kill();
  raw.close();
  return statesIn(data);
}

/**
 * Runs Apache Kafka's controller alone first, to unregister the killed broker. Otherwise Kafka would act as coordinator
 * under the stale registration, and could complete prepared transactions without markers when that session expires:
 * `TransactionMarkerChannelManager` takes a partition without a leader for a deleted one.
 */
async function unregisterKilledBroker(data: string) {
  const port = await freePort();
  const listener = `CONTROLLER://127.0.0.1:${port}`;
  const alone = ['process.roles=controller', `listeners=${listener}`, `advertised.listeners=${listener}`];
  const controller = await startBroker({
    kind: 'kafka',
    port,
    logDirs: [data],
    settings: [...alone, quorumSetting(port)],
  });
  const raw = await Raw.connect(controller.address);
  try {
    await until('the controller to unregister the killed broker', async () => {
      const { errorCode } = await raw.request('UnregisterBroker', 0, { brokerId: 1 });
      return errorCode === 0;
    });
  } finally {
    raw.close();
    await controller.stop();
  }
}

async function statesIn(data: string) {
  const logs = readdirSync(data, { recursive: true })
    .map((name) => join(data, String(name)))
    .filter((name) => /__transaction_state-\d+\/\d{20}\.log$/.test(name));
  const { out } = await java('org.apache.kafka.tools.DumpLogSegments', [
    '--transaction-log-decoder',
    '--files',
    logs.join(','),
  ]);
  // If a transaction has several records, the last one determines its state.
  return new Map(
    Array.from(out.matchAll(/"transactionalId":"([^"]+)".*"transactionStatus":"(\w+)"/g), ([, id, state]) => [
      id!,
      state!,
    ]),
  );
}

async function endsAsMeant(request: Requester, left: Map<string, string>) {
  const committed = [];
  for (const [id, state] of left) {
    if (state === 'Ongoing') {
      const { transactionStates } = await request('DescribeTransactions', 0, { transactionalIds: [id] });
      assert.equal(transactionStates[0]!.transactionState, 'Ongoing', `${id}, which was open`);
      // Initializing a new producer with the same transactional ID aborts the open transaction.
      await RawProducer.init(request, id);
    } else {
      const how = await settled(request, id);
      assert.equal(how, state.replace('Prepare', 'Complete'), `${id}, which was in ${state}`);
      if (how === 'CompleteCommit') committed.push(id);
    }
  }
  for (let index = 0; index < partitions; index++) {
    assert.deepEqual((await committedValues(request, topic, index)).sort(), committed.sort(), `partition ${index}`);
  }
}

function count(all: string[]) {
  const counts: Record<string, number> = {};
  for (const each of all) counts[each] = (counts[each] ?? 0) + 1;
  return Object.entries(counts)
    .map(([state, times]) => `${times} ${state}`)
    .join(', ');
}
