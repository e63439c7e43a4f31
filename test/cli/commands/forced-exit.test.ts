/** Tests what an import or export reports while it waits for a broker, and when a second signal ends its process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { isWindows } from '../../support/platform.ts';
import { cli } from './support.ts';

const MAIN = join(import.meta.dirname, '..', '..', '..', 'dist', 'cli', 'main.js');

const cluster = await startCluster({ brokers: 2, topics: { t: 2 } });
const port = Number(cluster.bootstrapServers.split(':').at(-1));
const progressDirectory = mkdtempSync(join(tmpdir(), 'samsa-forced-'));
afterEach(() => cluster.reset());
afterAll(async () => {
  await cluster.close();
  rmSync(progressDirectory, { recursive: true });
});

function run(args: readonly string[], input = '') {
  const env = { ...process.env, SAMSA_BOOTSTRAP_SERVER: cluster.bootstrapServers, TMPDIR: progressDirectory };
  const child = spawn(process.execPath, [MAIN, ...args], { env });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });

  let stderr = '';
  child.stderr.on('data', (text) => {
    stderr += text;
  });
  child.stdout.resume();
  child.stdin.end(input);
  return { child, closed, stderr: () => stderr };
}

// On Windows, `kill` terminates a process without running its handlers.
describe.skipIf(isWindows)('a command whose broker does not respond', () => {
  test('an import reports what it waits for, and can be resumed after a second signal', async () => {
    const leader = await cluster.leaderOf('t', 1);
    expect((await cluster.leaderOf('t', 0)).nodeId).not.toBe(leader.nodeId);
    const fault = cluster.faults.inject({ api: 'Produce', topic: 't', partition: 1, blackHole: true });
    const values = ['a', 'b', 'c', 'd', 'e'];
    const input = values.map((value, at) => `${JSON.stringify({ value, partition: at % 2 })}\n`).join('');
    const args = ['produce', 't', '--json', '--same-partition'];

    const { child, closed, stderr } = run(args, input);
    await expect.poll(stderr).toContain(`waiting for broker ${leader.nodeId} and the other in-sync replicas of t-1`);
    await expect.poll(() => cluster.records('t')).toHaveLength(3);
    child.kill('SIGINT');
    await expect.poll(stderr).toContain('Press Ctrl-C again');
    await expect.poll(() => child.kill('SIGINT')).toBe(false);

    expect(await closed).toEqual([null, 'SIGINT']);
    expect(stderr()).toContain('This run wrote 3 records.\nUnacknowledged records may have been written');

    fault.remove();
    const [, file] = /--resume "(.+?)"/.exec(stderr())!;
    expect((await cli(port, [...args, '--resume', file!], { stdin: input })).code).toBe(0);
    expect((await cluster.records('t')).map(({ value }) => String(value)).sort()).toEqual(values);
  });

  test('an export reports what it waits for, and its count after a second signal', async () => {
    await cluster.produce('t', { partition: 0, value: 'a' });
    const leader = await cluster.leaderOf('t', 0);
    cluster.faults.inject({ api: 'Fetch', clientId: 'export', blackHole: true });

    const { child, closed, stderr } = run(['consume', 't', '-p', '0', '-e', '-X', 'client.id=export']);
    await expect.poll(stderr).toContain(`waiting for broker ${leader.nodeId} to respond to Fetch for t-0`);
    await expect.poll(() => child.kill('SIGINT')).toBe(false);

    expect(await closed).toEqual([null, 'SIGINT']);
    expect(stderr()).toContain('the output is incomplete\nThis run printed 0 records. Repeat the command');
  });
});
