/** Expected results are Apache Kafka 4.4.0's responses to group config alterations. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { groupDefault, validateGroupConfigs } from '../../../src/broker/config/group-config.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';

const settingsWith = (...set: string[]) => loadBrokerConfig({ set }).config.settings;
const refusal = (configs: Record<string, string>, ...set: string[]): string | null => {
  try {
    validateGroupConfigs(settingsWith(...set), new Map(Object.entries(configs)));
    return null;
  } catch (error) {
    expect(error).toMatchObject({ error: 'INVALID_CONFIG' });
    return (error as Error).message;
  }
};

describe('validateGroupConfigs', () => {
  test.each<[Record<string, string>, string | null]>([
    [{ 'consumer.session.timeout.ms': '60000' }, null],
    [
      { 'consumer.session.timeout.ms': '60001' },
      'consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.',
    ],
    [{ 'share.delivery.count.limit': '11' }, 'share.delivery.count.limit must be in the range 2 to 10 inclusive.'],
    [{ 'streams.num.standby.replicas': '3' }, 'streams.num.standby.replicas must be less than or equal to 2'],
    [{ 'streams.num.warmup.replicas': '21' }, 'streams.num.warmup.replicas must be less than or equal to 20'],
    [
      { 'streams.task.offset.interval.ms': '14999' },
      'streams.task.offset.interval.ms must be greater than or equal to 15000',
    ],
    [{ 'streams.assignor.name': 'sticky' }, null],
    [
      { 'streams.assignor.name': 'fair' },
      "streams.assignor.name 'fair' is not a registered task assignor. Registered assignors are: [sticky].",
    ],
    [
      { 'streams.rack.aware.assignment.tags': 'zone, zone' },
      'streams.rack.aware.assignment.tags must not contain duplicate tag keys.',
    ],
    [{ 'errors.deadletterqueue.topic.name': 'dlq.orders' }, null],
    [
      { 'errors.deadletterqueue.topic.name': '__dlq' },
      "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'",
    ],
    [
      { 'errors.deadletterqueue.topic.name': 'dlq.payments.resolved ' },
      "errors.deadletterqueue.topic.name: DLQ topic name must not end with '.resolved' or start with 'samsa.retry.'",
    ],
    [
      { 'errors.deadletterqueue.topic.name': 'samsa.retry.payments' },
      "errors.deadletterqueue.topic.name: DLQ topic name must not end with '.resolved' or start with 'samsa.retry.'",
    ],
  ])('validates the configs %j with the result %j (null means valid)', (configs, message) => {
    expect(refusal(configs)).toBe(message);
  });

  test("uses the broker's current values for configs that the group does not override", () => {
    const heartbeat = { 'consumer.heartbeat.interval.ms': '6000' };
    const broker = ['group.consumer.min.session.timeout.ms=1', 'group.consumer.session.timeout.ms=5500'];
    expect(refusal(heartbeat)).toBeNull();
    expect(refusal(heartbeat, ...broker)).toBe(
      'consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms',
    );
    // Only the group's configs are validated, not the values that it inherits from the broker.
    expect(refusal({ 'share.isolation.level': 'read_committed' }, ...broker)).toBeNull();
  });
});

test('docs/guides/developing/streams-groups.md lists the correct config defaults', () => {
  const doc = readFileSync(new URL('../../../docs/guides/developing/streams-groups.md', import.meta.url), 'utf8');
  const listed = Array.from(doc.matchAll(/^\| `(streams\.\S+)` \| (\w+)/gm), ([, name, value]) => [name!, value]);
  const settings = settingsWith();
  expect(listed).toHaveLength(6);
  expect(listed).toEqual(listed.map(([name]) => [name, groupDefault(settings, name!) || 'none']));
});
