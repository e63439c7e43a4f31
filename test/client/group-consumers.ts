/** Consumers of groups for tests, in either protocol. */
import { expect, vi } from 'vitest';
import { GroupConsumer } from '../../src/client/groups/group-consumer.ts';
import { TimerDrivenClock } from '../support/clocks.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { type Before, watchedClient } from '../support/watched-client.ts';

export const PROTOCOLS = ['classic', 'consumer'] as const;
type Protocol = (typeof PROTOCOLS)[number];

/** The settings of a broker with which consumers choose a protocol. */
export const ONLY = { classic: { 'group.coordinator.rebalance.protocols': 'classic' }, consumer: {} };

/** Heartbeats are thirty times as frequent. Timeouts, which are longer, keep their length. */
export class FastClock extends TimerDrivenClock {
  /** Added to the time that has passed. */
  skippedMs = 0;

  override monotonic() {
    return super.monotonic() + this.skippedMs;
  }

  readonly waiting = new Set<object>();

  override after(delayMs: number, callback: () => void) {
    const key = {};
    this.waiting.add(key);
    const timer = super.after(delayMs < 1000 || delayMs > 5000 ? delayMs : delayMs / 30, () => {
      this.waiting.delete(key);
      callback();
    });
    return {
      cancel: () => {
        this.waiting.delete(key);
        timer.cancel();
      },
    };
  }
}

/** A consumer of a topic with one message, its requests told to `before`, which may answer in the broker's place. */
export async function newcomer(
  protocol: Protocol,
  before: Before,
  topics = ['t'],
  offsetReset: 'earliest' | 'latest' = 'earliest',
) {
  const { broker } = await startTestBroker(ONLY[protocol]);
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  await client.produce('t', [{ value: 'a' }]);
  const clock = new FastClock();
  const onTrouble = vi.fn();
  const cluster = watchedClient(broker.localClient(), before).cluster.apart({ clock, onTrouble });
  const consumer = new GroupConsumer(cluster, { groupId: 'g', topics, offsetReset });
  return { broker, consumer, cluster, clock, client, onTrouble };
}

/** The first messages that come: a poll ends in its time, also where a join takes longer. */
export async function read(consumer: GroupConsumer) {
  for (;;) {
    const messages = (await consumer.poll()).flatMap((batch) => batch.messages);
    if (messages.length > 0) return messages;
  }
}

/** One that has joined the group and read the message. */
export async function member(protocol: Protocol, before: Before) {
  const made = await newcomer(protocol, before);
  expect(await read(made.consumer)).toHaveLength(1);
  return made;
}

/** Until all is done that waits for nothing but its turn. */
export const nextTurn = () => new Promise((resolve) => setImmediate(resolve));
