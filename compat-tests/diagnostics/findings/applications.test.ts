/**
 * Runs the suites of real applications on brokers that log their findings. Each warning must be about a mistake that
 * the suite makes on purpose.
 */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec, typescript } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { isShort } from '../../harness/suite.ts';
import { findingsIn } from './context.ts';

interface Run {
  /** The arguments of `npm run test:compat`. Default: the name of the run. */
  readonly args?: string;
  /** Matches the warnings that are true. */
  readonly deliberate?: RegExp[];
}

const CLIENTS = ['kafkajs', 'librdkafka', 'franz-go', 'sarama', 'kafka-python', 'aiokafka', 'platformatic'];
const OVERSIZED = /rejected with MESSAGE_TOO_LARGE\. It has 2070 bytes/;
const RUNS: Record<string, Run> = {
  ...Object.fromEntries(CLIENTS.map((suite) => [suite, {}])),
  java: { deliberate: [OVERSIZED] },
  tools: {
    deliberate: [
      OVERSIZED,
      /from CreateTopics for (wrong\/name|wide|a_b)\./,
      /AUTHORIZATION_FAILED .* for (vault|ledger|group keepers)\./,
      /^console-producer .* CLUSTER_AUTHORIZATION_FAILED from InitProducerId\./,
      /SASL_AUTHENTICATION_FAILED from SaslAuthenticate\./,
    ],
  },
  // Seed 1 of Streams uses one broker.
  streams: { args: 'streams -- --seeds 1 --classic-seeds 0 --kills 2' },
  'streams-classic': { args: 'streams -- --seeds 0 --classic-seeds 1 --kills 2' },
  connect: {},
};

test.each(isShort ? ['kafkajs', 'librdkafka', 'java'] : Object.keys(RUNS))(
  '%s causes no warning that is not true',
  async (name) => {
    const { args = name, deliberate = [] } = RUNS[name]!;
    const file = join(temporaryDirectory('findings'), name);
    const suite = await exec(typescript(folder('harness/vitest/run.ts'), ...args.split(' ')), {
      env: { COMPAT_FINDINGS: file },
    });
    const output = `${suite.out}${suite.err}`.slice(-4000);
    assert.ok(existsSync(file), `no broker has run: ${output}`);
    const logged = findingsIn(readFileSync(file, 'utf8'));
    for (const { level, code, msg } of logged) console.log(`${level} ${code}: ${msg}`);
    const warnings = logged.filter(({ level }) => level !== 'info').map(({ msg }) => msg);
    assert.deepEqual(
      warnings.filter((warning) => !deliberate.some((pattern) => pattern.test(warning))),
      [],
    );
    assert.equal(suite.code, 0, output);
  },
);
