/**
 * The flooding client pipelines small requests without limit and ignores its throttle times, which no client library
 * does. `backfill-neighbour` has a realistic neighbour. The flood without a quota shows what the quota prevents.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { buildBatch } from 'samsa-kafka/protocol';
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import { framed } from '../../compat-tests/load/fairness/load.ts';
import type { Scenario } from '../support/scenarios.ts';
import { sleep } from '../support/sleep.ts';
import type { Topic } from '../support/topics.ts';

export default {
  title: 'sequential produces beside a client that floods the broker with raw requests',
  maxRounds: 3,
  kafkaWarmupSeconds: 30,
  async run({ address, topics }, { seconds, warmupSeconds }) {
    const topic = await topics.create(1);
    const client = await Raw.connect(address);
    const entity = [{ entityType: 'client-id', entityName: 'throttled' }];
    const ops = [{ key: 'producer_byte_rate', value: 100_000, remove: false }];
    await client.request('AlterClientQuotas', 1, { entries: [{ entity, ops }] });
    const request = produceOf(topic, 100);
    const ratesBeside = async (clientId?: string) => {
      const neighbour = clientId === undefined ? undefined : flood(address, topic, clientId);
      await sleep(warmupSeconds);
      const [startOffset = 0] = await topic.endOffsets();
      const startMs = performance.now();
      let requests = 0;
      for (const endMs = startMs + (seconds * 1000) / 3; performance.now() < endMs; requests++) {
        const { throttleTimeMs, responses } = await client.request('Produce', 9, request);
        assert.deepEqual([throttleTimeMs, responses[0]!.partitionResponses[0]!.errorCode], [0, 0]);
      }
      const [endOffset = 0] = await topic.endOffsets();
      const elapsedSeconds = (performance.now() - startMs) / 1000;
      neighbour?.resetAndDestroy();
      return { own: requests / elapsedSeconds, flood: (endOffset - startOffset - requests) / elapsedSeconds };
    };
    const alone = await ratesBeside();
    const throttled = await ratesBeside('throttled');
    const unlimited = await ratesBeside('unlimited');
    client.close();
    await topic.delete();
    return {
      alonePerSecond: alone.own,
      besideFloodPerSecond: unlimited.own,
      floodPerSecond: unlimited.flood,
      withQuotaPercent: (100 * throttled.own) / alone.own,
      withoutQuotaPercent: (100 * unlimited.own) / alone.own,
    };
  },
} satisfies Scenario;

function produceOf({ name }: Topic, bytes: number) {
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(bytes) }]);
  return { acks: 1, timeoutMs: 30_000, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
}

/** Sends requests as fast as the broker reads them, and returns the socket. */
function flood(address: string, topic: Topic, clientId: string) {
  const requests = Buffer.concat(Array(100).fill(framed('Produce', 9, produceOf(topic, 500), clientId)));
  const [host, port] = address.split(':');
  const fill = () => {
    while (socket.write(requests));
  };
  const socket = connect({ host, port: Number(port) }, fill)
    .on('drain', fill)
    .on('error', () => {});
  return socket.resume();
}
