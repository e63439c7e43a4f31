/** Test helpers for consumers that use either the classic or the consumer group protocol. */
import { expect, vi } from 'vitest';
import { GroupConsumer } from '../../src/client/groups/group-consumer.ts';
import { TimerDrivenClock } from '../support/clocks.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { type Before, watchedClient } from '../support/watched-client.ts';

export const PROTOCOLS = ['classic', 'consumer'] as const;
type Protocol = (typeof PROTOCOLS)[number];

/** The broker settings that force consumers to use each group protocol. */
export const ONLY = { classic: { 'group.coordinator.rebalance.protocols': 'classic' }, consumer: {} };

/** A clock that makes heartbeats 30 times more frequent. Longer delays, such as timeouts, are unchanged. */
export class FastClock extends TimerDrivenClock {
  /** Extra milliseconds added to the monotonic time. */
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

/**
 * Creates a consumer for a topic that contains one message. `before` intercepts the consumer's requests, and may
 * respond in place of the broker.
 */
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
  const cluster = watchedClient(broker.localClient(), before).cluster.createChild({ clock, onTrouble });
  const consumer = new GroupConsumer(cluster, { groupId: 'g', topics, offsetReset });
  return { broker, consumer, cluster, clock, client, onTrouble };
}

/** Polls until messages arrive, since a poll can time out before the join completes. */
export async function read(consumer: GroupConsumer) {
  for (;;) {
    const messages = (await consumer.poll()).flatMap((batch) => batch.messages);
    if (messages.length > 0) return messages;
  }
}

/** Returns a consumer that has joined the group and read the topic's only message. */
export async function member(protocol: Protocol, before: Before) {
  const made = await newcomer(protocol, before);
  expect(await read(made.consumer)).toHaveLength(1);
  return made;
}

/** Waits one event loop iteration, so that all ready callbacks have run. */
export const nextIteration = () => new Promise((resolve) => setImmediate(resolve));
