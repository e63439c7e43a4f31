/** Corrupts what mirrors and restores read: a source's responses and batches, and an archive's metadata. */
import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startNode, temporaryDirectory } from '../admin/backup/support.ts';
import { samsa } from '../cli/mirror-support.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { compressedBatch, damagedBatch, validBatch } from './batches.ts';
import { editBackup } from './corpus/archives.ts';
import { startSource } from './corpus/sources.ts';
import { damagedJson } from './json.ts';
import { fuzz, inTime, PROGRAMMING_ERROR, timeoutMs } from './support.ts';

test('archives: verify and restore accept damaged metadata or report it', { timeout: timeoutMs }, async () => {
  const original = temporaryDirectory();
  const { broker, json, run } = await startNode({ topics: { orders: 1 } });
  await broker.produce('orders', { value: 'a' });
  await json('group', 'reset', 'billing', '--to', 'earliest', '--topic', 'orders');
  await json('backup', '--to', original, '--topics', 'orders');
  await broker.reset();
  const directory = temporaryDirectory();
  await fuzz(30, async (random) => {
    cpSync(original, directory, { recursive: true });
    editBackup(directory, (backup) => {
      const topics = backup.topics.filter(({ role }) => role === 'data');
      return damagedJson(random, { ...backup, topics });
    });
    for (const args of [
      ['backup', 'verify', directory],
      ['restore', '--from', directory, '--dry-run'],
    ]) {
      const { code, stderr } = await inTime(args[0]!, run(...args));
      expect([0, 1]).toContain(code);
      expect(stderr).not.toMatch(PROGRAMMING_ERROR);
      expect(stderr).not.toMatch(/Cannot read|is not (iterable|a function)/);
    }
  });
});

test('sources: a mirror survives damaged responses and batches', { timeout: timeoutMs }, async () => {
  await fuzz(2, async (random) => {
    const lines: string[] = [];
    const broker = await startTestBroker({}, undefined, lines);
    const batchAt = (baseOffset: number): Buffer => {
      const batch = validBatch(random, { baseOffset });
      return random.one([batch, damagedBatch(random, batch), compressedBatch(random, batch)]);
    };
    const names = ['_schemas', ...Array.from({ length: 8 }, (_, i) => `t${i}`)];
    const topics = Object.fromEntries(names.map((name) => [name, [0, 10, 20].map(batchAt)]));
    let resolve = (): void => {};
    const isFetched = new Promise<void>((settle) => {
      resolve = settle;
    });
    let fetches = 0;
    const source = await startSource({
      topics,
      tamper(frame, { name }) {
        if (name !== 'FetchResponse') return frame;
        if (++fetches === 8) resolve();
        return random.oneIn(3) ? random.mutated(frame) : frame;
      },
    });
    try {
      await samsa(broker.port, `samsa mirror start m --from ${source.address} --no-check`);
      await inTime('the mirror', isFetched);
      await inTime('the broker', samsa(broker.port, 'samsa topic list'));
    } finally {
      await inTime('the shutdown', broker.stop());
      source.close();
    }
    expect(lines.join('\n')).not.toMatch(PROGRAMMING_ERROR);
    // The stored batches must not prevent a restart.
    await (await broker.restart()).stop();
  });
});
