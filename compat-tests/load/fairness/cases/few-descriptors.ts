/** A test case in which clients open as many connections as they can to a broker with a low file descriptor limit. */

import assert from 'node:assert/strict';
import { readdirSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { buildBatch } from 'samsa-kafka/protocol';
import { fresh } from '../../../harness/random.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { until } from '../../../harness/wait.ts';
import type { Case } from '../case.ts';

/** The broker's file descriptor limit, as set with `ulimit -n`. */
const descriptors = 256;
const partitions = 200;
const connections = 400;

export const fewDescriptors: Case = {
  name: `${connections} connections and ${partitions} partitions with ${descriptors} file descriptors`,
  broker: {
    node: '/bin/sh',
    nodeArgs: ['-c', `ulimit -n ${descriptors}; exec "$0" "$@"`, process.execPath],
  },
  async run({ address, url, pid }) {
    const client = await Raw.connect(address);
    const topic = fresh('few-descriptors');
    await create(client, topic, partitions);
    const ports = [address, url].map((each) => Number(each.split(':').at(-1)));
    const sockets = Array.from({ length: connections }, (_, at) =>
      connect(ports[at % 2]!, '127.0.0.1').on('error', () => {}),
    );
    try {
      await until('connections to be refused', () => sockets.some(({ destroyed }) => destroyed));
      const all = Array.from({ length: partitions }, (_, index) => index);
      await produce(client, topic, all, 100);
      const ofLogs = openLogs(pid);
      assert.ok(ofLogs <= descriptors / 2, `${ofLogs} logs are open`);
      // Rolling a new segment requires several files to be open at the same time.
      for (let round = 0; round < 4; round++) await produce(client, topic, all.slice(0, 5), 600_000);
      await create(client, fresh('few-descriptors'), 20);
      const { results } = await client.request('DescribeLogDirs', 1, { topics: null });
      assert.deepEqual(
        results.map(({ errorCode }) => errorCode),
        [0],
      );
      for (const socket of sockets) socket.destroy();
      await until('new connections', async () => (await fetch(`${url}/health`).catch(() => null))?.ok === true);
      return `${ofLogs} logs open`;
    } finally {
      for (const socket of sockets) socket.destroy();
      client.close();
    }
  },
};

async function create(client: Raw, name: string, numPartitions: number) {
  const { topics } = await client.request('CreateTopics', 6, {
    topics: [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 10_000,
  });
  assert.equal(topics[0]!.errorCode, 0, `CreateTopics: ${topics[0]!.errorMessage}`);
}

async function produce(client: Raw, topic: string, indexes: number[], bytes: number) {
  const value = Buffer.alloc(bytes);
  const partitionData = indexes.map((index) => ({
    index,
    records: buildBatch([{ key: null, value, headers: [], timestamp: Date.now() }]),
  }));
  const { responses } = await client.request('Produce', 7, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: topic, partitionData }],
  });
  const errors = responses[0]!.partitionResponses.map(({ errorCode }) => errorCode);
  assert.deepEqual(new Set(errors), new Set([0]));
}

function openLogs(pid: number) {
  const folder = `/proc/${pid}/fd`;
  return readdirSync(folder).filter((name) => {
    try {
      return readlinkSync(`${folder}/${name}`).endsWith('.log');
    } catch {
      // The broker closed this file descriptor after its descriptors were listed, so it is not counted.
      return false;
    }
  }).length;
}
