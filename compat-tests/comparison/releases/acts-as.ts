import assert from 'node:assert/strict';
import { NEWEST, type ReleaseTable } from '../../../src/embedded/releases/release-table.ts';

type Observed = Omit<ReleaseTable, 'release'>;

/** Asserts that Samsa shows what a release does, apart from the request versions that Kafka 4 has removed. */
export function assertActsAs(samsa: Observed, kafka: Observed): void {
  const apis = Object.entries(kafka.apis).flatMap(([apiKey, [low = 0, high = 0]]) => {
    const [oldest = Number.POSITIVE_INFINITY] = NEWEST.apis[apiKey] ?? [];
    return high < oldest ? [] : [[apiKey, [Math.max(low, oldest), high]]];
  });
  assert.deepEqual(samsa.apis, Object.fromEntries(apis));
  assert.deepEqual(samsa.supportedFeatures, kafka.supportedFeatures);
  assert.deepEqual(samsa.finalizedFeatures, kafka.finalizedFeatures);
  assert.deepEqual(samsa.topicConfigs, kafka.topicConfigs);
  assert.deepEqual(Object.keys(samsa.groupConfigs), Object.keys(kafka.groupConfigs));

  const ofKafka = (name: string): boolean => name in NEWEST.brokerConfigs || name in kafka.brokerConfigs;
  assert.deepEqual(Object.keys(samsa.brokerConfigs).filter(ofKafka), Object.keys(kafka.brokerConfigs));
}
