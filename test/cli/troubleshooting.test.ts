/** Follows docs/guides/operating/troubleshooting.md, using real directories and ports. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { dumpLogFiles } from '../../src/cli/dump-log/dump-log.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { cli } from './commands/support.ts';

const guide = readFileSync(new URL('../../docs/guides/operating/troubleshooting.md', import.meta.url), 'utf8');

it('quotes the error about a port that is in use', async () => {
  const quoted = /`(.+)`:\*\* another program has the port/.exec(guide)![1]!;
  const { port } = await startTestBroker();
  await expect(startTestBroker({ listeners: `PLAINTEXT://127.0.0.1:${port}` })).rejects.toThrow(quoted);
});

it('no check is green if the report of a broker fails', async () => {
  const { broker, port } = await startTestBroker();
  await cli(port, ['topic', 'create', 'orders']);
  expect(await cli(port, ['cluster'])).toMatchObject({ code: 0, stdout: expect.stringContaining('replicas in sync') });

  broker.report('incidents', () => {
    throw new Error('a bug');
  });
  for (const command of ['cluster', 'doctor']) {
    const { code, stdout } = await cli(port, [command]);
    expect(stdout).toContain('is unknown, because its report cannot be read');
    expect(stdout).not.toContain('replicas in sync');
    expect(code).toBe(1);
  }
});

it("the cluster is not green for a user who may not read the brokers' reports", async () => {
  const { port } = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  });
  const allow = (operations: string) =>
    cli(port, `acl add --cluster --principal ANONYMOUS -o ${operations}`.split(' '));
  await cli(port, ['topic', 'create', 'orders']);

  await allow('describe,alter');
  await expect.poll(async () => (await cli(port, ['cluster'])).code).toBe(1);
  const { stdout } = await cli(port, ['cluster']);
  expect(stdout).toContain('needs DescribeConfigs on the cluster');
  expect(stdout).not.toContain('replicas in sync');

  await allow('describe-configs');
  await expect.poll(async () => (await cli(port, ['cluster'])).code).toBe(0);
});

it('a node serves its records again after its meta.properties has been written by hand', async () => {
  const first = await startTestBroker();
  await cli(first.port, ['produce', 'orders'], { stdin: 'first' });
  const { clusterId } = JSON.parse((await cli(first.port, ['cluster', '--json'])).stdout);
  await first.stop();
  const path = join(first.directory, 'meta.properties');
  rmSync(path);
  await expect(startTestBroker({}, first.directory)).rejects.toThrow('Write meta.properties again');

  const output = new PassThrough();
  const dump = text(output);
  const metadataLog = join(first.directory, '__cluster_metadata-0');
  await dumpLogFiles([metadataLog], { clusterMetadataDecoder: true }, { stdout: output, stderr: output });
  output.end();
  const file = /```properties\n(version=1[^`]+)```/
    .exec(guide)![1]!
    .replace('NODE_ID', '1')
    .replace('CLUSTER_ID', clusterId)
    .replace('DIRECTORY_ID', /REGISTER_BROKER_RECORD.*"logDirs":\["(.+?)"/.exec(await dump)![1]!);
  writeFileSync(path, file);

  const { port } = await startTestBroker({}, first.directory);
  expect((await cli(port, ['consume', 'orders', '-e'])).stdout).toBe('first\n');
});

it('a consumer that reaches a corrupt batch starts its repair from another replica', async () => {
  const root = mkdtempSync(join(tmpdir(), 'samsa-test-'));
  const running: { stop(): Promise<void> }[] = [];
  const stopAll = async () => {
    for (const part of running.splice(0).reverse()) await part.stop();
  };
  onTestFinished(async () => {
    await stopAll();
    rmSync(root, { recursive: true, force: true });
  });
  const controller = `127.0.0.1:${await freePort()}`;
  const port = await freePort();
  const settings = [
    [`listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://${controller}`],
    ['listeners=PLAINTEXT://127.0.0.1:0', 'process.roles=broker', 'controller.listener.names=CONTROLLER'],
  ];
  const start = async (id: number) => {
    const own = [`node.id=${id}`, `log.dirs=${join(root, `${id}`)}`, `controller.quorum.voters=1@${controller}`];
    const { config } = loadBrokerConfig({ set: [...own, ...settings[id - 1]!] });
    const broker = await Broker.start({ config, logger: silentLogger });
    running.push(broker);
  };
  const samsa = (line: string, stdin = '') => cli(port, line.split(' '), { stdin });
  const output = (line: string) => expect.poll(async () => (await samsa(line)).stdout);

  await start(1);
  await samsa('topic create orders');
  await start(2);
  await expect.poll(() => samsa('cluster moves start orders-0=1,2')).toMatchObject({ code: 0 });
  for (const value of ['first', 'second', 'third']) await samsa('produce orders', value);
  await stopAll();

  const segment = join(root, '1', 'orders-0', '00000000000000000000.log');
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf('second')]! ^= 1;
  writeFileSync(segment, bytes);
  await start(1);
  await start(2);
  await output('cluster').toContain('all replicas in sync');
  await output('consume orders -e').toBe('first\nsecond\nthird\n');
});

it('a rerun of group delete reaches the groups after one that is gone', async () => {
  const { port } = await startTestBroker();
  await cli(port, ['topic', 'create', 'orders']);
  await cli(port, ['group', 'reset', 'second', '--to', 'earliest', '--topic', 'orders']);
  expect(await cli(port, ['group', 'delete', 'first', 'second'])).toMatchObject({
    code: 1,
    stdout: 'second deleted\n',
    stderr: expect.stringContaining('group first'),
  });
});
