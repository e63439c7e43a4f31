/** A mirror's source is untrusted input. The `hostile-input` suite measures the same attacks against a broker process. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../src/index.ts';
import { SOURCES, startSource } from '../fuzz/corpus/sources.ts';
import * as api from '../support/apis.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';
import { cli } from './commands/support.ts';
import { samsa } from './mirror-support.ts';

/** This one is only slow, which the suite measures. */
const names = Object.keys(SOURCES).filter((name) => name !== 'schemas that are slow to compare');

test.each(names)('a mirror reports or copies a source with %s', async (name) => {
  const { problem, properties = '', ...content } = SOURCES[name]!();
  const source = await startSource(content);
  onTestFinished(source.close);
  const broker = await startBroker({
    configs: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  });
  onTestFinished(() => broker.close());
  const directory = await mkdtemp(join(tmpdir(), 'samsa-mirror-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'client.properties');
  await writeFile(file, properties);
  await samsa(broker.port, `samsa mirror start m --from ${source.address} --from-config ${file} --no-check`);
  const endOffset = async () => {
    const topics = [{ name: 'data', partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
    return (await broker.client.request(api.listOffsets, 7, { topics })).topics[0]!.partitions[0]!.offset;
  };
  if (problem === null) {
    await expect.poll(endOffset, { timeout: POLL_TIMEOUT_MS }).toBe(source.endOf('data'));
    return;
  }
  const status = async () => (await cli(broker.port, ['mirror', 'status', 'm', '--json'])).stdout;
  await expect.poll(status, { timeout: POLL_TIMEOUT_MS }).toMatch(problem);
  expect(await endOffset()).toBeLessThanOrEqual(0);
  // No topic may become readable without its ACLs.
  if (problem.source.includes('ACLs')) expect(await endOffset()).toBe(-1);
});

test('mirror start applies the same limits when it checks the source', async () => {
  const source = await startSource(SOURCES['too many leaders']!());
  onTestFinished(source.close);
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const { stdout } = await cli(broker.port, ['mirror', 'start', 'm', '--from', source.address, '--dry-run', '--json']);
  expect(stdout).toMatch(/more than 250 partition leaders/);
});
