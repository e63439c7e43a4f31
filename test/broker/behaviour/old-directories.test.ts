import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';

const LATEST = -1;
const GOLDEN = join(import.meta.dirname, '../../golden/old-directories');

test.each(['3.3-killed', '3.6-stopped'])('the Kafka directory %s causes no warnings', async (name) => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-old-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  execFileSync('tar', ['xzf', join(GOLDEN, `${name}.tar.gz`), '-C', directory]);
  // Simulates a log directory at the root of a dedicated disk.
  mkdirSync(join(directory, 'lost+found'));
  const troubles: unknown[] = [];
  const add = (fields: object, message: string): void => void troubles.push({ ...fields, message });
  const logger: Logger = { debug() {}, info() {}, warn: add, error: add, child: () => logger };
  const { config } = loadBrokerConfig({ set: [`log.dirs=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0'] });
  for (const _life of ['first', 'second']) {
    const broker = await Broker.start({ config, logger });
    const client = broker.localClient();
    const ends = await Promise.all([0, 1].map((partition) => client.listOffset('t', partition, LATEST)));
    expect(ends.toSorted()).toEqual([0, 2]);
    await broker.stop();
  }
  expect(troubles).toEqual([]);
});
