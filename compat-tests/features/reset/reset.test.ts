/**
 * Applications start once, and stay connected while each test resets the broker (ADR 0145). The tests of the Python and
 * JUnit fixtures cover the other consumers.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { startBroker, startCluster } from 'samsa-kafka';
import { queue } from 'samsa-kafka/queue';
import { test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';
import { until } from '../../harness/wait.ts';

const LIMIT_MS = 180_000;
const CONSUMERS = ['consumer', 'share', 'queue'];
const STREAMS = ['classic', 'streams'];
/** With the default of 50 ms, the idle consumers would use most of the CPU time. */
const configs = { 'samsa.fetch.max.wait.ms': 500 };

test.each(Object.entries({ broker: startBroker, cluster: startCluster }))(
  'after each reset of a %s, every application receives each new record once',
  async (_, start) => {
    const classPath = compileJava('features/reset', ['Applications'], 'features/transactions/streams.pom.xml');
    const broker = await start({ configs });
    const home = temporaryDirectory('reset');
    const received = new Map<string, string[]>([...CONSUMERS, ...STREAMS].map((group) => [group, []]));
    await broker.createTopic('orders');
    const java = spawn('java', [...quickJvm, '-cp', classPath, 'Applications', broker.bootstrapServers, home], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(java, 'exit');
    createInterface(java.stdout).on('line', (line) => {
      const [group = '', value = ''] = line.split(' ');
      if (received.has(group)) received.get(group)!.push(value);
      else console.log(line);
    });
    const jobs = queue('queue', { brokers: broker.bootstrapServers.split(','), topics: ['orders'] });
    jobs.process(({ value }) => void received.get('queue')!.push(String(value)));
    const untilEachHas = (count: number) =>
      until(
        `${count} records`,
        () => java.exitCode !== null || [...received.values()].every(({ length }) => length >= count),
        LIMIT_MS,
        // The comparison shows what is missing.
      ).catch(() => {});
    try {
      // Some groups start at the latest offset, so they miss the records that precede their assignment.
      await until(
        'each application to receive a record',
        async () => {
          await broker.produce('orders', { value: 'first' });
          await sleep(1000);
          return [...received.values()].every(({ length }) => length > 0);
        },
        LIMIT_MS,
      );
      for (const [round, count] of [3, 2, 0, 4].entries()) {
        const startedMs = Date.now();
        await broker.reset();
        console.log(`reset ${round + 1} took ${Date.now() - startedMs} ms`);
        for (const values of received.values()) values.length = 0;
        const orders = Array.from({ length: count }, (_, number) => `order-${round}-${number}`);
        for (const value of orders) await broker.produce('orders', { value });
        await untilEachHas(count);
        console.log(`test ${round + 1} ended after ${Date.now() - startedMs} ms`);
        assert.equal(java.exitCode, null, 'the applications crashed');
        const counts = orders.map((_, number) => String(number + 1));
        const expected = [
          ...CONSUMERS.map((group) => [group, orders] as const),
          ...STREAMS.map((group) => [group, counts] as const),
        ];
        assert.deepEqual(received, new Map(expected));
      }
    } finally {
      java.kill('SIGKILL');
      await Promise.all([exited, jobs.close()]);
      await broker.close();
    }
  },
);
