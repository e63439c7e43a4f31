/** A partition is copied before and after a compaction, without deleting the files that are gone (ADR 0120). */
import { expect, it } from 'vitest';
import { scanSealed } from '../../../../src/broker/log/recovery/segment-scan.ts';
import { MemoryFileSystem } from '../../../../src/common/platform/files/memory-file-system.ts';
import { DIRECTORY, readAll, salvagePath } from '../fixture.ts';
import { commit, SIZE, start } from '../restarts.ts';

const COMPACTED = { cleanupPolicy: new Set(['compact'] as const) };
const SMALL = { ...COMPACTED, segmentBytes: 2 * SIZE };
const KEYS = ['k0', 'k1', 'k2', 'k3', 'k2', 'k5', 'k6'];
/** Compaction removes the first `k2`. */
const LIVE = [...KEYS.entries()].filter(([offset]) => offset !== 2);
const pathOf = (offset: number, suffix: string): string => `${DIRECTORY}/${String(offset).padStart(20, '0')}${suffix}`;

async function written(): Promise<MemoryFileSystem> {
  const fs = new MemoryFileSystem();
  const { logs, log } = await start(fs, SMALL);
  await commit(log, KEYS);
  await logs.close();
  return fs;
}

/** The segments 2 and 4 are back, after compaction has merged them into segment 0. */
async function copiedTwice(): Promise<MemoryFileSystem> {
  const fs = await written();
  const paths = fs.startup.list(DIRECTORY).map(({ name }) => `${DIRECTORY}/${name}`);
  const firstCopy = new Map(paths.map((path) => [path, fs.startup.readFile(path)!]));
  const { logs } = await start(fs, COMPACTED);
  await logs.compact();
  await logs.close();
  expect(await fs.exists(pathOf(2, '.log'))).toBe(false);
  for (const [path, bytes] of firstCopy) if (!(await fs.exists(path))) await fs.writeFile(path, bytes);
  return fs;
}

it.each([
  ['after a graceful shutdown', []],
  ['after a crash', ['/data/.kafka_cleanshutdown', '/data/recovery-point-offset-checkpoint']],
  ['without a manifest', [`${DIRECTORY}/.samsa-manifest`]],
])('segments that a compacted one overlaps are set aside %s', async (_, absent) => {
  const fs = await copiedTwice();
  for (const path of absent) await fs.remove(path);
  const { log } = await start(fs, COMPACTED);
  expect(log).toMatchObject({ damagedFrom: undefined, hasLostRecords: false });
  expect(await readAll(log, 0, 'logEnd', 1)).toEqual(LIVE);
  const epochOf = (offset: number) => log.epochForOffset(offset);
  for (const sealed of log.tiered.sealedFrom(0)) expect(await scanSealed(sealed, epochOf, async () => {})).toEqual([]);
  expect((await fs.stat(salvagePath(2))).size).toBe(2 * SIZE);
});

it.each([
  ['record', 3 * SIZE - 2],
  ['producer ID', 2 * SIZE + 43],
])('the old segments stay if the compacted one has a corrupt %s', async (_, at) => {
  const fs = await copiedTwice();
  const bytes = await fs.readFile(pathOf(0, '.log'));
  await fs.writeFile(pathOf(0, '.log'), bytes.fill('!', at, at + 1));
  expect((await start(fs, COMPACTED)).log.segmentCount).toBe(4);
});

it('a corrupt base offset does not pass for an overlap', async () => {
  const fs = await written();
  await fs.remove(`${DIRECTORY}/.samsa-manifest`);
  const bytes = await fs.readFile(pathOf(0, '.log'));
  bytes.writeBigInt64BE(5n, SIZE);
  await fs.writeFile(pathOf(0, '.log'), bytes);
  expect(await readAll((await start(fs, COMPACTED)).log, 2)).toEqual([...KEYS.entries()].slice(2));
});
