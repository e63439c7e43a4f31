import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

export function temporaryDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), 'samsa-backup-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

export function filesIn(directory: string, suffix: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => path.endsWith(suffix))
    .map((path) => path.replaceAll('\\', '/'))
    .sort();
}

export async function startNode(options: Parameters<typeof startBroker>[0] = {}) {
  const broker = await startBroker(options);
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  const config = clientConfig(new Map([['bootstrap.servers', broker.bootstrapServers]]), () => '');
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  const close = async () => {
    cluster.close();
    await broker.close();
  };
  onTestFinished(close);
  const run = (...args: string[]) => cli(broker.port, args);
  const json = async (...args: string[]) => {
    const result = await run(...args, '--json');
    expect(result.code, result.stderr).toBe(0);
    return JSON.parse(result.stdout);
  };
  /** The committed records as `partition:offset:value`, sorted. */
  const read = async (topic: string) =>
    (await broker.records(topic)).map(({ partition, offset, value }) => `${partition}:${offset}:${value}`).sort();
  /** Runs the commands of a section of docs/guides/operating/backup.md, with the example values replaced. */
  const runbook = async (heading: string, values: Record<string, string>) => {
    const text = readFileSync(join(import.meta.dirname, '../../../docs/guides/operating/backup.md'), 'utf8');
    const commands = /```sh\n([^`]+)\n```/.exec(text.slice(text.indexOf(`# ${heading}\n`)))![1]!;
    for (const line of commands.split('\n')) {
      const result = await run(
        ...line
          .split(' ')
          .slice(1)
          .map((word) => values[word] ?? word),
      );
      expect(result.code, `${line}\n${result.stderr}`).toBe(0);
    }
  };
  return { broker, cluster, close, run, json, read, runbook };
}
