/**
 * Tests that Samsa and Apache Kafka each refuse to use a log directory that the other has locked, and that a killed
 * broker leaves no stale lock.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { startSamsa } from '../../harness/broker.ts';
import { folder, javaClassPath } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';

export async function lockedByOneAtATime() {
  let broker = await startSamsa();
  const { home } = broker;
  const path = join(home.data, '.lock');
  assert.equal((await kafkaLock(path)).output, 'refused', 'Kafka is locked out while Samsa runs');
  await broker.kill();
  const kafka = await kafkaLock(path, { hold: true });
  assert.equal(kafka.output, 'locked', 'Kafka starts after kill -9 of Samsa');
  await assert.rejects(startSamsa({ home }), new RegExp(`in use by another broker \\(process ${kafka.child.pid}\\)`));
  kafka.child.kill('SIGKILL');
  await once(kafka.child, 'exit');
  broker = await startSamsa({ home });
  await broker.stop();
}

async function kafkaLock(path, { hold = false } = {}) {
  const program = folder('clients/java', 'DirectoryLock.java');
  const child = spawn('java', [...quickJvm, '-cp', javaClassPath(), program, path], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [line] = await once(child.stdout, 'data');
  if (!hold) {
    child.stdin.end();
    await once(child, 'exit');
  }
  return { child, output: String(line).trim() };
}
