/**
 * Idempotent producers write to a three-broker cluster while nodes crash and links fail. Each partition has one
 * replica, which flushes before it responds.
 */
import { ErrorCode } from '../../protocol/errors.ts';
import { PartitionReader } from '../../src/client/consume/partition-reader.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { Violation } from '../broker/raft/simulation/safety.ts';
import { BrokerCluster, CLIENT } from './broker-cluster.ts';

const IDS = [1, 2, 3];
const TOPIC = 'orders';
/** The partition count used by `createTopic`. */
const PARTITIONS = 3;
const PRODUCERS = 4;
const TROUBLE_MS = 40_000;
/** How long to wait after the faults stop: the clients' retry period plus the longest wait for a response. */
const CALM_MS = 100_000;

export interface IdempotentProducersRun {
  readonly digest: number;
  readonly acknowledged: number;
  /** The number of records for which the producer does not know whether the write succeeded. */
  readonly unsettled: number;
  readonly story: readonly string[];
}

interface Acknowledged {
  readonly partition: number;
  readonly offset: number;
}

/** Runs the idempotent producer simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runIdempotentProducers(seed: number): Promise<IdempotentProducersRun> {
  const world = new BrokerCluster(seed, [1, 20_000]);
  await world.boot(IDS);
  const created = await world.finish(world.createTopic(world.nodes[0]!, TOPIC, 1, { 'flush.messages': '1' }));
  if (created.errorCode !== ErrorCode.NONE) throw new Error(`no topic: ${created.errorMessage}`);

  const acknowledged = new Map<string, Acknowledged>();
  let unsettled = 0;
  let isCalm = false;
  let writing = PRODUCERS;
  const write = async (producerName: string): Promise<void> => {
    const producer = new Producer(world.newClient());
    for (let at = 0; !isCalm; at++) {
      const partition = world.count(0, PARTITIONS - 1);
      const count = world.count(1, 3);
      const messages = Array.from({ length: count }, (_, i) => ({ partition, value: `${producerName} ${at}.${i}` }));
      // Occasionally reset a connection to test deduplication: a lost response forces a retry.
      if (!isCalm && world.chance(0.05)) {
        const { name } = world.pick(world.machines)!;
        world.time.after(world.between([0, 10]), () => world.network.reset(CLIENT, name));
      }
      const outcomes = await producer.send(TOPIC, messages).catch(() => []);
      for (const [i, { value }] of messages.entries()) {
        const outcome = outcomes[i];
        if (outcome?.error === null) acknowledged.set(value, outcome);
        else unsettled++;
      }
      await world.sleep(world.between([0, 200]));
    }
    writing--;
  };
  for (let i = 0; i < PRODUCERS; i++) write(`producer-${i}`).catch((failure) => world.fail(failure));
  world.repeat([1000, 8000], () => {
    if (!isCalm) world.trouble();
  });
  await world.run(TROUBLE_MS);
  isCalm = true;
  world.calm();
  await world.until(
    'all brokers serve again, and every producer has its response',
    () => world.allKnow(IDS) && writing === 0,
    CALM_MS,
  );

  const found = new Map<string, Acknowledged>();
  const reader = new PartitionReader(world.newClient());
  // A broker reports lost records as a read error. Naming an acknowledged record among them says more.
  const readErrors: unknown[] = [];
  for (let partition = 0; partition < PARTITIONS; partition++) {
    reader.assign([{ topic: TOPIC, partition, offset: 0 }]);
    for (let isAtEnd = false; !isAtEnd;) {
      const polled = await world.finish(reader.poll().catch((error) => void readErrors.push(error)));
      if (polled === undefined) break;
      for (const { messages, nextOffset, endOffset } of polled) {
        for (const { value, offset } of messages) check(found, String(value), { partition, offset });
        isAtEnd = nextOffset >= endOffset;
      }
    }
  }
  for (const [value, { partition, offset }] of acknowledged) {
    const at = found.get(value);
    if (at?.offset === offset && at.partition === partition) continue;
    const where = at === undefined ? 'is gone' : `is at ${at.partition}:${at.offset}`;
    throw new Violation(`${value} was acknowledged at ${partition}:${offset}, and ${where}`, { cause: readErrors[0] });
  }
  if (readErrors.length > 0) throw readErrors[0];
  return { digest: world.digest, acknowledged: acknowledged.size, unsettled, story: world.story };
}

function check(found: Map<string, Acknowledged>, value: string, at: Acknowledged): void {
  const before = found.get(value);
  if (before !== undefined) {
    throw new Violation(
      `${value} is there twice: ${before.partition}:${before.offset} and ${at.partition}:${at.offset}`,
    );
  }
  found.set(value, at);
}
