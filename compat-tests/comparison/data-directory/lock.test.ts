/**
 * Tests that Samsa and Apache Kafka each refuse to use a log directory that the other has locked, and that a killed
 * broker leaves no stale lock.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { kafkaJars, quickJvm } from '../../harness/java/jvm.ts';
import { useBroker } from '../../harness/suite.ts';

const broker = await useBroker();

test('neither Samsa nor Apache Kafka can use a log directory that the other has locked', async () => {
  const path = join(broker.data, '.lock');
  assert.equal((await kafkaLock(path)).output, 'refused', 'Kafka is locked out while Samsa runs');
  await broker.kill();
  const kafka = await kafkaLock(path, { hold: true });
  assert.equal(kafka.output, 'locked', 'Kafka starts after kill -9 of Samsa');
  await assert.rejects(broker.start(), new RegExp(`in use by another broker \\(process ${kafka.child.pid}\\)`));
  kafka.child.kill('SIGKILL');
  await once(kafka.child, 'exit');
  await broker.start();
});

async function kafkaLock(path: string, { hold = false } = {}) {
  const program = folder('comparison/data-directory', 'DirectoryLock.java');
  const child = spawn('java', [...quickJvm, '-cp', kafkaJars(), program, path], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [line] = await once(child.stdout, 'data');
  if (!hold) {
    child.stdin.end();
    await once(child, 'exit');
  }
  return { child, output: String(line).trim() };
}
