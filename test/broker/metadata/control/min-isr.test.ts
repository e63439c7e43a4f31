/** Tests which minimum ISR the controller assumes when it keeps replicas eligible to lead. */
import { expect, it } from 'vitest';
import { DERIVED_MIN_ISR_FEATURE } from '../../../../protocol/samsa/features.ts';
import { supportedFeatures } from '../../../../src/broker/metadata/features.ts';
import { TestCluster, uuid } from './test-cluster.ts';

/** Starts brokers 1 to 3. Those in `ofKafka` register as Apache Kafka does. */
function cluster(...ofKafka: number[]): TestCluster {
  const test = new TestCluster();
  const features = [...supportedFeatures, DERIVED_MIN_ISR_FEATURE];
  for (const id of [1, 2, 3]) test.register(id, ofKafka.includes(id) ? {} : { features });
  test.unfence(1, 2, 3);
  return test;
}

it("caps the minimum by each partition's own replicas (KAFKA-21266)", () => {
  const test = cluster();
  test.createTopic('foo', [1, 3], [1, 3]);
  test.alterConfig('foo', 'min.insync.replicas', '2');
  test.reassign('foo', 0, [1]);
  test.fence(3);
  expect(test.partition('foo', 0)).toMatchObject({ replicas: [1], elr: [] });
  expect(test.partition('foo', 1)).toMatchObject({ isr: [1], elr: [3] });
});

it('derives the default for each partition', () => {
  const test = cluster();
  test.createTopic('foo', [1, 2, 3], [1, 2, 3]);
  test.reassign('foo', 0, [1, 2]);
  test.fence(3, 2);
  expect([0, 1].map((partition) => test.partition('foo', partition).elr)).toEqual([[], [2]]);
});

it('does not assume the default for a partition that an Apache Kafka broker may lead', () => {
  const test = cluster(1);
  test.createTopic('foo', [1, 2, 3]);
  test.fence(3, 2);
  expect(test.partition('foo')).toMatchObject({ leader: 1, isr: [1], elr: [] });
});

it('keeps no other replica eligible when it elects one that has returned as an Apache Kafka broker', () => {
  const test = cluster();
  test.createTopic('foo', [1, 2, 3]);
  test.fence(3, 2, 1);
  expect(test.partition('foo').elr).toEqual([1, 2]);
  test.register(2, { incarnationId: uuid('K', 2), previousBrokerEpoch: 102 });
  test.unfence(2);
  expect(test.partition('foo')).toMatchObject({ leader: 2, elr: [] });
});
