/** Tests that `samsa produce` reports success only for a complete import, whatever goes wrong on the way. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { afterAll, expect, test, vi } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { expectImported, importScenarios, prepareImport } from '../../support/record-faults.ts';
import { cli } from './support.ts';

/** One run each for a rejection, an interruption and the rest. */
const MAX_RUNS = 3;
/** Lines are padded, so that the command reads a short input in several batches, and an interruption cuts it short. */
const LINE_BYTES = 64 * 1024;

const broker = await startBroker();
const progressDirectory = mkdtempSync(join(tmpdir(), 'samsa-import-'));
vi.stubEnv('TMPDIR', progressDirectory);
afterAll(async () => {
  vi.unstubAllEnvs();
  await broker.close();
  rmSync(progressDirectory, { recursive: true });
});

/** Returns the flags that an error message recommends. */
function advisedFlags(stderr: string): string[] {
  const file = /--resume "(.+?)"/.exec(stderr)?.[1];
  const resume = file === undefined ? [] : ['--resume', file];
  return stderr.includes('add --skip-rejected') ? [...resume, '--skip-rejected'] : resume;
}

test('following the advice writes every valid record once and in order, and only then succeeds', async () => {
  let imports = 0;
  const property = fc.property(importScenarios, fc.boolean(), async (scenario, skipsAtOnce) => {
    const topic = `import-${imports++}`;
    const lines = scenario.records.map(({ key, value }) => `${JSON.stringify({ key, value }).padEnd(LINE_BYTES)}\n`);
    let interruption = new AbortController();
    await prepareImport(broker, topic, scenario, () => interruption.abort());

    const args = ['produce', topic, '--json', '-X', 'retry.backoff.max.ms=1'];
    if (skipsAtOnce) args.push('--skip-rejected');
    for (let run = 1; ; run++) {
      interruption = new AbortController();
      const { code, stderr } = await cli(broker.port, args, {
        stdin: Readable.from(lines),
        signal: interruption.signal,
      });

      await expectImported(broker, topic, scenario, { isSuccess: code === 0 });
      for (const [, number] of stderr.matchAll(/skipped line (\d+)/g)) {
        expect(scenario.records[Number(number) - 1]!.isValid, stderr).toBe(false);
      }
      if (code === 0) break;

      expect(run, stderr).toBeLessThan(MAX_RUNS);
      args.push(...advisedFlags(stderr));
    }
  });
  await fc.assert(property, { numRuns: 30 });
});

test('an import fails, without its truncated last line, if the input ends just before the signal arrives', async () => {
  await broker.createTopic('truncated');
  const interruption = new AbortController();
  // The chunk is large, so that the command does not linger after it.
  const stdin = Readable.from([Buffer.alloc(600_000, 'x')]);
  stdin.on('end', () => setImmediate(() => interruption.abort()));

  const { code, stderr } = await cli(broker.port, ['produce', 'truncated'], { stdin, signal: interruption.signal });

  expect(code).toBe(1);
  expect(stderr).toContain('interrupted');
  expect(await broker.records('truncated')).toEqual([]);
});
