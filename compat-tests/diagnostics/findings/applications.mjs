/**
 * Runs the suites of real applications on brokers that log their findings. Each warning must be about a mistake that the
 * suite makes on purpose. Arguments select suites.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { folder } from '../../harness/install.ts';
import { step } from '../../harness/wait.ts';

const CLIENTS = ['kafkajs', 'librdkafka', 'franz-go', 'sarama', 'kafka-python', 'aiokafka', 'platformatic'];
const OVERSIZED = /rejected with MESSAGE_TOO_LARGE\. It has 2070 bytes/;
/** `env` shortens a suite, and `deliberate` matches the warnings that are true. Seed 1 of Streams uses one broker. */
const RUNS = {
  ...Object.fromEntries(CLIENTS.map((suite) => [suite, { suite, deliberate: [] }])),
  java: { suite: 'java', deliberate: [OVERSIZED] },
  tools: {
    suite: 'tools',
    deliberate: [
      OVERSIZED,
      /from CreateTopics for (wrong\/name|wide|a_b)\./,
      /AUTHORIZATION_FAILED .* for (vault|ledger|group keepers)\./,
      /^console-producer .* CLUSTER_AUTHORIZATION_FAILED from InitProducerId\./,
      /SASL_AUTHENTICATION_FAILED from SaslAuthenticate\./,
    ],
  },
  streams: { suite: 'streams', env: { SEEDS: '1', CLASSIC_SEEDS: '0', KILLS: '2' }, deliberate: [] },
  'streams-classic': { suite: 'streams', env: { SEEDS: '0', CLASSIC_SEEDS: '1', KILLS: '2' }, deliberate: [] },
  connect: { suite: 'connect', deliberate: [] },
};

const directory = mkdtempSync(join(tmpdir(), 'samsa-findings-'));
for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(RUNS)) {
  const { suite, env, deliberate } = RUNS[name];
  await step(`${name} causes no warning that is not true`, () => {
    const file = join(directory, name);
    const { status, stdout } = spawnSync(process.execPath, [folder('run.mjs'), suite], {
      env: { ...process.env, ...env, COMPAT_FINDINGS: file },
      encoding: 'utf8',
      maxBuffer: Number.POSITIVE_INFINITY,
    });
    assert.ok(existsSync(file), `no broker has run: ${stdout.slice(-2000)}`);
    const logged = (readFileSync(file, 'utf8').match(/.+/g) ?? []).map((line) => JSON.parse(line));
    for (const { level, code, msg } of logged) console.log(`# ${name}: ${level} ${code}: ${msg}`);
    const warnings = logged.filter(({ level }) => level !== 'info').map(({ msg }) => msg);
    assert.deepEqual(
      warnings.filter((warning) => !deliberate.some((pattern) => pattern.test(warning))),
      [],
    );
    assert.equal(status, 0, stdout.match(/^not ok .*/gm)?.join('\n'));
  }).catch(() => {
    process.exitCode = 1;
  });
}
rmSync(directory, { recursive: true });
