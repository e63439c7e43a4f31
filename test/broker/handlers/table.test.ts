/** Checks that the API tables built from the request handlers match Apache Kafka's list of APIs (`ApiKeys`). */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isSamsaApi } from '../../../protocol/samsa/schema/define.ts';
import { servedApis } from '../../../src/broker/dispatch/dispatcher.ts';
import { brokerHandlers, controllerHandlers, isForwardable } from '../../../src/broker/handlers/table.ts';

interface KafkaApi {
  readonly apiKey: number;
  readonly name: string;
  readonly listeners: readonly string[];
  readonly forwardable: boolean;
}

interface KafkaMessage {
  readonly name: string;
  readonly low: number;
  readonly high: number;
  readonly latestVersionUnstable?: boolean;
}

function golden<T>(file: string): readonly T[] {
  return JSON.parse(readFileSync(new URL(`../../golden/${file}`, import.meta.url), 'utf8'));
}

const apis = golden<KafkaApi>('apis.json');
// `behaviour/samsa-apis.test.ts` covers Samsa's own APIs.
const served = {
  broker: servedApis(brokerHandlers).filter((api) => !isSamsaApi(api)),
  controller: servedApis(controllerHandlers),
};
const servedKeys = new Set([...served.broker, ...served.controller].map(({ apiKey }) => apiKey));
const servedByUs = apis.filter(({ apiKey }) => servedKeys.has(apiKey));

it.each(['broker', 'controller'] as const)('a %s listener serves the same APIs as in Apache Kafka', (listener) => {
  const names = new Map(apis.map(({ apiKey, name }) => [apiKey, name]));
  const expected = servedByUs.filter(({ listeners }) => listeners.includes(listener)).map(({ name }) => name);
  const differences = {
    // Samsa brokers also accept Envelope, which they use to forward their HTTP users' requests to each other.
    broker: { more: ['Envelope'], less: [] },
    // Apache Kafka's controller advertises this API but rejects every request.
    controller: { more: [], less: ['DescribeDelegationToken'] },
  }[listener];
  const actual = served[listener].map(({ apiKey }) => names.get(apiKey)!);
  expect(actual.filter((name) => !expected.includes(name))).toEqual(differences.more);
  expect(expected.filter((name) => !actual.includes(name))).toEqual(differences.less);
  expect(new Set(actual).size).toBe(actual.length);
});

it('the controller accepts Envelope requests for exactly the APIs that Apache Kafka brokers forward', () => {
  const forwardable = servedByUs.filter(({ apiKey }) => isForwardable(apiKey, 'controller'));
  expect(forwardable.map(({ name }) => name)).toEqual(
    servedByUs.filter((api) => api.forwardable).map(({ name }) => name),
  );
});

it('every API supports the same versions as in Apache Kafka', () => {
  const messages = new Map(golden<KafkaMessage>('messages.index.json').map((message) => [message.name, message]));
  for (const { apiKey, name } of servedByUs) {
    const { low, high, latestVersionUnstable } = messages.get(`${name}Request`)!;
    // Produce must be advertised from version 0, because librdkafka depends on it (KAFKA-18659).
    const versions = { minVersion: name === 'Produce' ? 0 : low, maxVersion: latestVersionUnstable ? high - 1 : high };
    for (const api of [...served.broker, ...served.controller].filter((each) => each.apiKey === apiKey)) {
      expect(api, name).toMatchObject(versions);
    }
  }
});
