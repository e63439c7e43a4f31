/** Delayed messages, retries and dead letters under quotas, limits, ACLs and unexpected headers. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { type EmbeddedBroker, Reject, Retry, startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const HOUR_MS = 3_600_000;

async function start(configs: Record<string, string> = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ configs });
  onTestFinished(() => broker.close());
  await broker.createTopic('jobs');
  return broker;
}

test('the retry of a message with a cancel header does not cancel another retry', async () => {
  const broker = await start();
  const jobs = broker.queue('jobs');
  const worker = jobs.process(() => Promise.reject(new Retry('later', { delayMs: HOUR_MS })));
  await Promise.all([once(worker, 'failed'), jobs.add(1)]);
  await Promise.all([once(worker, 'failed'), jobs.add(2, { headers: { 'samsa-cancel': '0' } })]);
  expect(await jobs.counts()).toMatchObject({ delayed: 2 });
});

async function produce(broker: EmbeddedBroker, records: Buffer, clientId?: string) {
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  const topicData = [{ name: 'jobs', partitionData: [{ index: 0, records }] }];
  const response = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData }, clientId);
  const { errorCode } = response.responses[0]!.partitionResponses[0]!;
  return { errorCode, throttleTimeMs: response.throttleTimeMs };
}

function recordWith(headers: Record<string, string>) {
  const entries = Object.entries(headers).map(([key, value]) => ({ key, value: Buffer.from(value) }));
  return { timestamp: 1000, key: null, value: Buffer.alloc(100), headers: entries };
}

test('a schedule header of the original does not delay its dead letter', async () => {
  // This config stores the header, as a mirror or Apache Kafka does.
  const broker = await start({ 'samsa.log.check.compressed.records': 'false' });
  const record = recordWith({ 'samsa-delay-ms': String(HOUR_MS), trace: 'a' });
  await produce(broker, buildBatch([record], { compression: 'gzip' }));
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  jobs.process(() => Promise.reject(new Reject('no'))).on('failed', () => {});
  expect(await broker.waitForQueue('jobs', POLL_TIMEOUT_MS)).toMatchObject({ dead: 1 });
  expect(await jobs.deadLetters()).toHaveLength(1);
});

test('a client whose ID merely starts like that of a broker is throttled', async () => {
  const broker = await start({ 'quota.window.num': '2', 'quota.window.size.seconds': '3600' });
  const entity = [{ entityType: 'client-id', entityName: 'broker-gateway' }];
  const entries = [{ entity, ops: [{ key: 'producer_byte_rate', value: 1, remove: false }] }];
  await broker.client.request(api.alterClientQuotas, 1, { entries });
  const batch = buildBatch(Array(100).fill(recordWith({})));
  expect((await produce(broker, batch, 'broker-gateway')).throttleTimeMs).toBeGreaterThan(0);
});

test('batches that pose as duplicates cannot schedule messages without limit', async () => {
  const broker = await start({ 'samsa.scheduler.max.messages': '40' });
  const send = async (baseSequence: number, headers: Record<string, string>) => {
    const batch = buildBatch(Array(30).fill(recordWith(headers)), { producerId: 7, producerEpoch: 0, baseSequence });
    return (await produce(broker, batch)).errorCode;
  };
  const later = { 'samsa-delay-ms': String(HOUR_MS) };
  expect([await send(0, {}), await send(30, {})]).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
  expect([await send(0, later), await send(30, later)]).toEqual([ErrorCode.NONE, ErrorCode.POLICY_VIOLATION]);
  expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 30 });
});
