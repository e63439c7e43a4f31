/**
 * Simulates delayed messages: clients schedule, cancel and retry them while machines, disks and network links fail. No
 * message may arrive early. Unless the faults destroyed committed data, each acknowledged message must arrive exactly
 * once, a cancelled message must never arrive, and each job must complete.
 */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import type { ConsumedMessage, Message } from '../../../src/client/messages.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { cancelScheduled, scheduledCount } from '../../../src/client/samsa/scheduling.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { durabilityOf } from '../broker-cluster.ts';
import { SETTINGS as CLUSTER_SETTINGS, incomplete } from '../cluster/run-cluster.ts';
import { MIN_ISR, TroubledCluster } from '../cluster/troubled-cluster.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { CLIENT_PROPERTIES } from '../transactions/transaction-clients.ts';

const IDS = [1, 2, 3];
const TOPIC = 'events';
const QUEUE = 'jobs';
const SETTINGS = {
  ...CLUSTER_SETTINGS,
  'share.coordinator.state.topic.num.partitions': '1',
  'default.replication.factor': '3',
};
const JOBS = ['a', 'b', 'c'];
const FAILURES_PER_JOB = 3;
const TROUBLE_MS = 4000;
const CALM_MS = 120_000;

interface Scheduled {
  readonly dueMs: number;
  /** How many times the message must arrive. Undefined if the outcome of the last request for it is unknown. */
  expected: 0 | 1 | undefined;
}

/** Runs the delayed message simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runScheduler(seed: number) {
  const world = new TroubledCluster(seed, [1, 2500]);
  await world.boot(IDS, undefined, { ...SETTINGS, ...durabilityOf(seed) });
  const client = world.newClient(CLIENT_PROPERTIES);
  const minIsr = { name: 'min.insync.replicas', value: String(MIN_ISR), configOperation: 0 };
  await world.finish(alterConfigs(client, { type: ConfigResourceType.BROKER, name: '' }, [minIsr]));
  for (const topic of [TOPIC, QUEUE]) await world.finish(world.createTopic(world.nodes[0]!, topic, 3, {}, 1));
  const producer = new Producer(client);
  const send = (topic: string, messages: readonly Message[]) => producer.send(topic, messages);
  const scheduled = new Map<string, Scheduled>();
  const cancellable: { readonly id: string; readonly message: Scheduled }[] = [];
  const schedule = async (): Promise<void> => {
    const delayMs = world.count(0, 3000);
    const batch = Array.from({ length: world.count(1, 8) }, () => {
      const value = String(scheduled.size);
      scheduled.set(value, { dueMs: client.ports.clock.now() + delayMs, expected: undefined });
      // Use values that are large enough for some requests to be split across several batches in the scheduler's log.
      return { key: value, value: Buffer.alloc(4000), delayMs };
    });
    for (const [at, { id }] of (await send(TOPIC, batch).catch(() => [])).entries()) {
      if (id === undefined) continue;
      const message = scheduled.get(batch[at]!.key)!;
      message.expected = 1;
      if (world.chance(0.2)) cancellable.push({ id, message });
    }
  };
  await world.settled('the first messages are scheduled', schedule(), CALM_MS);
  await world.finish(
    send(
      QUEUE,
      JOBS.map((value) => ({ value })),
    ),
  );
  const consumer = new ShareConsumer(world.newClient(CLIENT_PROPERTIES), {
    groupId: QUEUE,
    topics: [QUEUE],
    settings: { attempts: 100, retryDelayMs: 200 },
  });
  await world.settled('the worker joins', consumer.started(), CALM_MS);
  const completed = new Set<string>();
  const work = async (): Promise<void> => {
    while (!consumer.hasEnded) {
      for (const { message, deliveryCount, lock } of await consumer.receive({ max: 1 })) {
        const succeeds = deliveryCount > FAILURES_PER_JOB;
        if (succeeds) completed.add(String(message.value));
        await lock.settle(succeeds ? 'accept' : 'release').catch(() => {});
      }
    }
  };
  work().catch((failure) => world.fail(failure));

  let isCalm = false;
  const writing = (async () => {
    for (; !isCalm; await world.sleep(world.between([0, 150]))) {
      await schedule();
      const next = world.chance(0.5) ? cancellable.shift() : undefined;
      if (next === undefined) continue;
      const isCancelled = await cancelScheduled(client, next.id, send).catch(() => undefined);
      if (isCancelled !== false) next.message.expected = isCancelled && 0;
    }
  })();
  world.repeat([100, 1500], () => {
    if (!isCalm) world.trouble();
  });
  await world.run(TROUBLE_MS);
  isCalm = true;
  world.calm();
  await world.until('the cluster is whole', () => world.allKnow(IDS) && incomplete(world).length === 0, CALM_MS);
  await world.settled('the producer ends', writing, CALM_MS);
  const draining = async (): Promise<void> => {
    while ((await scheduledCount(client, [TOPIC]).catch(() => 1)) > 0) await world.sleep(300);
  };
  await world.settled('all messages are delivered', draining(), CALM_MS);
  const excusedLosses = world.losses.excused;
  const isComplete = excusedLosses.length === 0;
  await world.until('all jobs complete', () => !isComplete || completed.size === JOBS.length, CALM_MS);
  consumer.abandon();
  const arrived = await world.finish(client.retrying(() => readAll(client)));
  for (const [name, { dueMs, expected }] of scheduled) {
    const copies = arrived.filter(({ key }) => String(key) === name);
    const early = copies.find(({ timestamp }) => timestamp < dueMs);
    if (early !== undefined) throw new Violation(`message ${name} arrived ${dueMs - early.timestamp} ms early`);
    if (isComplete && (copies.length > 1 || copies.length !== (expected ?? copies.length))) {
      throw new Violation(`message ${name} arrived ${copies.length} times, expected ${expected ?? 'at most 1'}`);
    }
  }
  return { digest: world.digest, messages: arrived.length, excusedLosses };
}

async function readAll(client: Cluster): Promise<ConsumedMessage[]> {
  const messages: ConsumedMessage[] = [];
  for (let offset = 0; ;) {
    const [found] = await new Fetcher(client).fetch({ partitions: [{ topic: TOPIC, partition: 0, offset }] });
    if (found!.error !== null) throw found!.error;
    messages.push(...found!.messages);
    offset = found!.nextOffset;
    if (offset >= found!.endOffset) return messages;
  }
}

export const plantedSchedulerBugs = {
  'a message is delivered 100 ms early': {
    run: runScheduler,
    violation: /ms early/,
    plant() {
      // Change the due time both in the index and in the stored message, which is checked again before delivery.
      const restoreIndex = replace(
        SchedulerState.prototype,
        'replay',
        (replay) =>
          function (this: SchedulerState, offset, producerId, record) {
            const isMessage = record.kind === 'message' && record.value !== null;
            replay.call(
              this,
              offset,
              producerId,
              isMessage ? { ...record, heldDueMs: record.value!.dueMs - 100 } : record,
            );
          },
      );
      const restoreRecords = replace(schedulerRecordSerde, 'decode', (decode) => (key, value) => {
        const record = decode(key, value);
        if (record?.kind !== 'message' || record.value === null) return record;
        return { ...record, value: { ...record.value, dueMs: record.value.dueMs - 100 } };
      });
      return () => {
        restoreIndex();
        restoreRecords();
      };
    },
  },
} satisfies PlantedBugs;
