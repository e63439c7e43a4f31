/**
 * Tests scheduling records with a header from the Java client and from librdkafka. In each mode, a client sends COUNT
 * records whose value is the current time. It delays the even-numbered records and all records in the second half, so
 * that some batches are partly delayed and others entirely. It then reads its topic up to the delayed record `last`,
 * and prints each record's key, value, timestamp and header count.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { type Command, outputOf } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { kafkaJars, quickJvm } from '../../harness/java/jvm.ts';
import { useCluster } from '../../harness/suite.ts';

const COUNT = 200;
const DELAY_MS = 2000;
const TIMEOUT_MS = 300_000;
const MODES = ['plain', 'idempotent', 'aborted', 'committed', 'last'];

const clients: Record<string, () => Command> = {
  java: () => ['java', ...quickJvm, '-cp', kafkaJars(), folder('features/delayed', 'Scheduling.java')],
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('features/delayed', 'scheduling.py')],
};
const expected = ['plain', 'idempotent', 'committed'].flatMap((mode) =>
  Array.from({ length: COUNT }, (_, n) => `${mode}-${n}`),
);
const cluster = useCluster(['samsa']);

test.each(Object.entries(clients))(
  '%s: records arrive once, none early, and none of the aborted transaction',
  async (_, install) => {
    const args = [cluster.address, String(COUNT), String(DELAY_MS), ...MODES];
    const stdout = await outputOf([...install(), ...args], { timeoutMs: TIMEOUT_MS });
    const lines = stdout.trim().split('\n');
    const records = lines.map((line) => line.split(' '));
    assert.deepEqual(records.map(([key]) => key).sort(), expected.toSorted());
    for (const [key = '', sentMs, timestamp, headers] of records) {
      const n = Number(key.split('-')[1]);
      assert.equal(headers, '0', `${key} still has its header`);
      if (n % 2 === 0 || n >= COUNT / 2) assert.ok(Number(timestamp) - Number(sentMs) >= DELAY_MS, `${key} was early`);
    }
  },
);
