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
  test.each<[Record<string, string>, RegExp | null]>([
    [{ 'consumer.session.timeout.ms': '60000' }, null],
    [{ 'consumer.session.timeout.ms': '60001' }, /^consumer\.session\.timeout\.ms=60001 .*45000.*60000/],
    [{ 'share.delivery.count.limit': '11' }, /^share\.delivery\.count\.limit=11 .*least 2 .*most 10/],
    [{ 'streams.num.standby.replicas': '3' }, /^streams\.num\.standby\.replicas=3 .*Use at most 2\./],
    [{ 'streams.num.warmup.replicas': '21' }, /^streams\.num\.warmup\.replicas=21 .*Use at most 20\./],
    [{ 'streams.task.offset.interval.ms': '14999' }, /^streams\.task\.offset\.interval\.ms=14999 .*at least 15000\./],
    [{ 'streams.assignor.name': 'sticky' }, null],
    [{ 'streams.assignor.name': 'fair' }, /^streams\.assignor\.name=fair .*sticky/],
    [{ 'streams.rack.aware.assignment.tags': 'zone, zone' }, /assignment\.tags has a repeated tag/],
    [{ 'errors.deadletterqueue.topic.name': 'dlq.orders' }, null],
    [{ 'errors.deadletterqueue.topic.name': '' }, null],
    [{ 'errors.deadletterqueue.topic.name': 'd'.repeat(249) }, null],
    [{ 'errors.deadletterqueue.topic.name': 'd'.repeat(250) }, /topic\.name: .* has 250 characters/],
    [{ 'errors.deadletterqueue.topic.name': 'dlq.my orders' }, /topic\.name: .* contains " "/],
    [{ 'errors.deadletterqueue.topic.name': '__dlq' }, /topic\.name: .*'__' are reserved/],
    [
      { 'errors.deadletterqueue.topic.name': 'dlq.payments.resolved ' },
      /topic\.name: .*'\.resolved'.*'samsa\.retry\.' are reserved/,
    ],
    [
      { 'errors.deadletterqueue.topic.name': 'samsa.retry.payments' },
      /topic\.name: .*'\.resolved'.*'samsa\.retry\.' are reserved/,
    ],
  ])('validates the configs %j with the result %s (null means valid)', (configs, message) => {
    expect(refusal(configs)).toEqual(message && expect.stringMatching(message));
  });

  test("uses the broker's current values for configs that the group does not override", () => {
    const heartbeat = { 'consumer.heartbeat.interval.ms': '6000' };
    const broker = ['group.consumer.min.session.timeout.ms=1', 'group.consumer.session.timeout.ms=5500'];
    expect(refusal(heartbeat)).toBeNull();
    expect(refusal(heartbeat, ...broker)).toMatch(/session\.timeout\.ms=5500 .*heartbeat\.interval\.ms=6000/);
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
