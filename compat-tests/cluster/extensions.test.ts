/**
 * Samsa's own requests (docs/maintainers/extensions.md) reach only Samsa's brokers, and commands do without them
 * elsewhere.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { exec, outputOf, samsaCommand } from '../harness/commands.ts';
import { fetchJson } from '../harness/http.ts';
import { freePort } from '../harness/ports.ts';
import { step, useCluster } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';

const url = `http://127.0.0.1:${await freePort()}`;
const cluster = useCluster(['kafka'], {
  settings: ['offsets.topic.replication.factor=1', ({ kind }) => (kind === 'samsa' ? `http.listeners=${url}` : [])],
});
const command = (line: string, ...args: string[]) => samsaCommand(...line.split(' '), ...args, '-b', cluster.address);

/** Runs commands that read status reports, findings and the counts of delayed messages. */
async function runCommands(topic: string): Promise<void> {
  await outputOf(command(`topic create ${topic} --partitions 2`));
  assert.match(await outputOf(command(`topic describe ${topic}`)), new RegExp(topic));
  assert.match(await outputOf(command('cluster accept-loss --yes')), /there is no loss to accept/);
  await outputOf(command('cluster'));
  await outputOf(command('doctor'));
  await outputOf(command('backup --to', join(cluster.folder, topic)));
}

step('commands work on Apache Kafka', () => runCommands('alone'));

step('a command that needs Samsa says so', async () => {
  for (const name of ['clients', 'trace']) assert.match((await exec(command(name))).err, /that needs Samsa/);
});

step('commands work in a mixed cluster', async () => {
  await cluster.add('samsa:broker');
  await runCommands('mixed');
  assert.match(await outputOf(command('clients')), /User:ANONYMOUS/);
});

step("the console gets the activity of Samsa's broker only", async () => {
  const read = () => fetchJson<{ brokers: { id: number; history: object | null }[] }>(`${url}/cluster/history`);
  await until('the HTTP API', () => read().catch(() => false));
  const { brokers } = await read();
  assert.deepEqual(
    brokers.map(({ id, history }) => [id, history !== null]),
    [
      [1, false],
      [2, true],
    ],
  );
  for (const path of ['/findings', '/clients', '/cluster/throttled']) {
    assert.equal((await fetch(url + path)).status, 200, path);
  }
});
