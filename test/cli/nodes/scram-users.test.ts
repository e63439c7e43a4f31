import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');
const ADD_ALICE = '--add-scram SCRAM-SHA-256=[name=alice,password=secret]';
const JAAS = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";';

/** Creates a project directory with a `server.properties` in which every listener uses SCRAM. */
async function project() {
  const cwd = mkdtempSync(join(tmpdir(), 'samsa-scram-'));
  // On Windows, `kill` ends the supervisor at once, and its nodes keep their files open a moment longer.
  onTestFinished(() => rm(cwd, { recursive: true, force: true, maxRetries: 20 }));
  const properties = [
    `listeners=SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${await freePort()}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name=SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-256',
    'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256',
    'sasl.mechanism.controller.protocol=SCRAM-SHA-256',
    ...['sasl_plaintext', 'controller'].map((name) => `listener.name.${name}.scram-sha-256.sasl.jaas.config=${JAAS}`),
  ];
  writeFileSync(join(cwd, 'server.properties'), properties.join('\n'));
  const samsa = (line: string) =>
    new Promise<{ code: unknown; output: string }>((resolve) => {
      const args = [MAIN, ...line.split(' '), 'server.properties'];
      const child = execFile(process.execPath, args, { cwd }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, output: stdout + stderr }),
      );
      onTestFinished(() => void child.kill());
    });
  return { cwd, samsa };
}

test.each(['start', 'format'])('%s --brokers refuses to create a SCRAM cluster without users', async (command) => {
  const { cwd, samsa } = await project();
  const { code, output } = await samsa(`${command} --brokers 3`);
  expect(output).toContain('samsa format --brokers 3 --add-scram');
  expect(code).not.toBe(0);
  expect(readdirSync(cwd)).toEqual(['server.properties']);
});

test('start --brokers suggests running format --brokers if the directory was formatted without the --brokers flag', async () => {
  const { samsa } = await project();
  expect(await samsa(`format ${ADD_ALICE}`)).toMatchObject({ code: 0 });
  expect((await samsa('start --brokers 3')).output).toContain('samsa format --brokers');
});

test('format --brokers fails for an existing cluster instead of silently ignoring --add-scram', async () => {
  const { samsa } = await project();
  expect(await samsa(`format --brokers 3 ${ADD_ALICE}`)).toMatchObject({ code: 0 });
  expect(await samsa(`format --brokers 4 ${ADD_ALICE}`)).toEqual({
    code: 1,
    output: expect.stringContaining('is already formatted'),
  });
  expect(await samsa(`format --brokers 3 --ignore-formatted ${ADD_ALICE}`)).toMatchObject({ code: 0 });
});

test('a user created by format --brokers can authenticate after start --brokers', async () => {
  const { cwd, samsa } = await project();
  expect(await samsa(`format --brokers 2 ${ADD_ALICE}`)).toMatchObject({ code: 0 });
  const cluster = spawn(process.execPath, [MAIN, 'start', '--brokers', '2', 'server.properties'], { cwd });
  const exited = once(cluster, 'exit');
  try {
    let brokers: string[] | undefined;
    for await (const line of createInterface(cluster.stdout)) {
      brokers = /all 2 nodes are ready .* connect to ([^"]+)/.exec(line)?.[1]?.split(',');
      if (brokers !== undefined) break;
    }
    cluster.stdout.resume();
    const admin = new Kafka({
      brokers: brokers!,
      sasl: { mechanism: 'scram-sha-256', username: 'alice', password: 'secret' },
      connectionTimeout: NEVER_MS,
      logLevel: logLevel.NOTHING,
    }).admin();
    await admin.connect();
    await expect.poll(async () => (await admin.describeCluster()).brokers.length).toBe(2);
    await admin.disconnect();
  } finally {
    cluster.kill();
    await exited;
  }
});
