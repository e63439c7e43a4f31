/** Runs the recovery procedure from docs/guides/operating/troubleshooting.md, using real directories and ports. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { cli } from './commands/support.ts';

const guide = readFileSync(new URL('../../docs/guides/operating/troubleshooting.md', import.meta.url), 'utf8');
const [steps] = /^## Recover from quorum loss$.*/ms.exec(guide)!;
const [dryRun, recover, startSurvivor, startSecond, startThird, replicate, check] = steps.match(/(?<=^ +)samsa .*$/gm)!;

it('after two of three nodes are lost, following the runbook restores the records, the group offsets and a replication factor of 3', async () => {
  const root = mkdtempSync(join(tmpdir(), 'samsa-test-'));
  const running: Broker[] = [];
  const stopAll = () => Promise.all(running.splice(0).map((broker) => broker.stop()));
  onTestFinished(async () => {
    await stopAll();
    rmSync(root, { recursive: true, force: true });
  });
  const ports = new Map<string, number>();
  for (const id of [1, 2, 3]) for (const port of [9092, 9093]) ports.set(`node${id}:${port}`, await freePort());
  const localized = (text: string) =>
    text
      .replace(/node\d:909\d/g, (address) => `127.0.0.1:${ports.get(address)}`)
      // In a properties file, a backslash starts an escape sequence.
      .replace(/node\d\.(properties|data)/g, (name) => join(root, name).replaceAll(sep, '/'));
  const wordsOf = (line: string) => line.replaceAll("'", '').split(' ').slice(1).map(localized);
  const configure = (id: number, quorum: string) => {
    const lines = [
      `node.id=${id}`,
      `listeners=PLAINTEXT://node${id}:9092,CONTROLLER://node${id}:9093`,
      `log.dirs=node${id}.data`,
      'offsets.topic.num.partitions=1',
      'group.initial.rebalance.delay.ms=0',
      quorum,
    ];
    writeFileSync(localized(`node${id}.properties`), localized(lines.join('\n')));
  };
  const start = async (line: string) => {
    const [, file, ...options] = wordsOf(line);
    const { config } = loadBrokerConfig({ files: [file!], set: options.filter((word) => word !== '--set') });
    running.push(await Broker.start({ config, logger: silentLogger }));
  };
  const attempt = (line: string, stdin = '') => cli(ports.get('node1:9092')!, wordsOf(line), { stdin });
  const samsa = async (line: string, stdin = '') => {
    const { code, stdout, stderr } = await attempt(line, stdin);
    expect(code, `${line}: ${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const output = (line: string) => expect.poll(async () => (await attempt(line)).stdout);

  for (const id of [1, 2, 3]) configure(id, 'controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093');
  await Promise.all([1, 2, 3].map((id) => start(`samsa start node${id}.properties`)));
  await samsa('samsa topic create orders -p 1 -r 3 -c min.insync.replicas=3');
  await samsa('samsa produce orders', 'a\nb\n');
  await samsa('samsa config set topic orders min.insync.replicas=2');
  await output(check!).toContain('all replicas in sync');
  await samsa('samsa group reset readers --to 1 --topic orders');
  await output(check!).toContain('all replicas in sync');
  expect(await attempt(recover!)).toMatchObject({ code: 1, stderr: expect.stringContaining('is in use') });
  await stopAll();
  for (const id of [2, 3]) rmSync(localized(`node${id}.data`), { recursive: true });

  expect(await samsa(dryRun!)).toMatch(/lost nodes: 2, 3.*nothing was changed/s);
  expect(await samsa(recover!)).toContain('Replace controller.quorum.voters');
  expect(await samsa(recover!)).toContain('nothing to recover');
  for (const id of [1, 2, 3]) configure(id, 'controller.quorum.bootstrap.servers=node1:9093');
  await start(startSurvivor!);
  await samsa('samsa produce orders', 'c\n');
  expect(await samsa('samsa consume orders -o earliest -e -f %o%s,')).toBe('0a,1b,2c,');
  expect(await samsa('samsa consume orders -G readers -c 1')).toBe('b\n');

  await Promise.all([start(startSecond!), start(startThird!)]);
  await output('samsa topic alter orders -r 3 --dry-run').not.toBe('');
  await samsa(replicate!);
  await output(check!).toContain('all replicas in sync');
  await output('samsa cluster quorum').toMatch(/(voter.*){2}/s);
  expect(await samsa('samsa topic describe orders')).toMatch(/\d,\d,\d +\d,\d,\d/);
});
