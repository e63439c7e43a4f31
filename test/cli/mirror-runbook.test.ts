/** Runs the commands from docs/guides/operating/mirroring.md against two brokers. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { startTestBroker } from '../support/test-broker.ts';
import { samsa } from './mirror-support.ts';

const guide = readFileSync(new URL('../../docs/guides/operating/mirroring.md', import.meta.url), 'utf8');
const [start, status, promote, force] = guide.match(/^samsa mirror .*$/gm)!;

it.each([
  ['moves a topic and its group', promote!],
  ['promotes a mirror whose source is gone', force!],
])('the runbook %s', async (_, promotion) => {
  const [source, { port }] = await Promise.all([startTestBroker(), startTestBroker()]);
  await samsa(source.port, 'samsa produce orders', 'a\nb\n');
  await samsa(source.port, 'samsa topic create other');
  await samsa(source.port, 'samsa group reset readers --to 1 --topic orders');
  const from = `127.0.0.1:${source.port}`;
  const starting = start!.replace('kafka.example.com:9092', from);
  const json = async (line: string) => JSON.parse(await samsa(port, `${line} --json`));
  const topics = [{ topic: 'orders', partitions: 1 }];
  expect(await json(`${starting} --dry-run`)).toEqual({
    mirror: 'old',
    source: from,
    topics,
    warnings: [],
    notCopied: [expect.stringContaining('--topics'), expect.stringContaining('never copied')],
    dryRun: true,
  });
  expect(await json('samsa mirror status')).toEqual([]);
  await samsa(port, starting);
  if (promotion === force) {
    await expect.poll(() => samsa(port, status!)).toMatch(/^orders +1 +mirroring +0$/m);
    for (const line of [promotion, 'samsa mirror stop old']) {
      expect(await json(`${line} --dry-run`)).toMatchObject({ mirror: 'old', topics: ['orders'], dryRun: true });
    }
    await expect.poll(() => json(status!)).toMatchObject({ state: 'mirroring', lag: 0, topics });
    expect(await samsa(port, 'samsa cluster')).toContain(`mirror old is copying 1 topic from ${from}`);
    await source.stop();
  }
  const promoted = await samsa(port, promotion === force ? promotion : `${promotion} --idle 1s`);
  expect(promoted).toContain('promoted mirror old, making 1 topic writable');
  expect(promoted).toMatch(
    promotion === force ? /not copied:\n.* was forced/ : /also copied: 1 group.*\nnot copied:\n/,
  );
  await samsa(port, 'samsa produce orders', 'c\n');
  expect(await samsa(port, 'samsa consume orders -o earliest -e -f %o%s,')).toBe('0a,1b,2c,');
  if (promotion === promote) expect(await samsa(port, 'samsa consume orders -G readers -c 1')).toContain('b\n');
  expect(await samsa(port, 'samsa mirror status')).toBe('there are no mirrors\n');
});
