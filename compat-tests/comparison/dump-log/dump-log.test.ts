/**
 * Compares `samsa dump-log` with Apache Kafka's `DumpLogSegments` line by line, on a directory written by Kafka, one
 * written by Samsa, random logs in all formats, and corrupted copies of all these.
 *
 * Standard output must be equal, and standard error too, except for Samsa's verdicts and the order of files. The
 * verdict must include every problem that Kafka finds. Where Kafka's tool ends with a stack trace, Samsa must print the
 * same lines, continue, and report the damage.
 *
 * The tools differ on purpose:
 * - Samsa continues after a record without a key, and has its own text for a record that a decoder cannot read.
 * - Samsa also prints checkpoints, `meta.properties`, and `.deleted`, `.cleaned` and `.swap` files.
 * - Samsa's verdict also names damage that Kafka's tool misses, and ignores the gap before a segment's first record.
 * - Only Kafka's tool has `--remote-log-metadata-decoder`, loads decoders from a jar, and accepts abbreviated flags.
 * - Only Kafka's tool changes the directory: it truncates incomplete indexes, and creates missing ones.
 *
 *   --damages N   the number of corrupted copies (600)
 *   --seed N      determines the random logs and the corruption (1)
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import { afterAll, beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { dumpLogFiles } from '../../../src/cli/dump-log/dump-log.ts';
import { startBroker } from '../../harness/broker.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { samsaScript } from '../../harness/commands.ts';
import { run } from '../../harness/install.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import type { Service } from '../../harness/service.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { RandomBatches, runSamsa } from '../compaction/samsa-log.ts';
import { fill } from './fill.ts';

const options = suiteOptions({ damages: { type: 'string', default: '600' }, seed: { type: 'string', default: '1' } });
const damages = Number(options.damages);
const seed = Number(options.seed);
const randomLogs = 6;

let kafka: Service;
const home = temporaryDirectory('dump-log');
const totals = { lines: 0, runs: 0, ended: 0, onlySamsa: 0 };

beforeAll(async () => {
  kafka = startJavaService(compileJava('comparison/dump-log', ['DumpLog']), 'DumpLog');
  run('tar', ['-xzf', join(root, 'test', 'golden', 'data-directory', '4.4.0.tar.gz'), '-C', home]);
  const broker = await startBroker({ logDirs: [join(home, 'samsa')] });
  await fill(broker.address);
  await broker.close();
});

test('both tools print the same output for every file that Apache Kafka wrote, with every flag', async () => {
  await compareDirectory(join(home, 'data'));
});

test('both tools print the same output for every file that Samsa wrote, with every flag', async () => {
  await compareDirectory(join(home, 'samsa'));
  assert.ok(filesBelow(join(home, 'samsa', 'rolled-0')).filter((path) => path.endsWith('.log')).length >= 3);
});

test(`both tools print the same output for ${randomLogs} random compacted logs with transactions, all codecs and magic 0 to 2`, async () => {
  for (let log = 0; log < randomLogs; log++) {
    await writeRandomLog(join(home, `random-${log}`), seed * 1000 + log);
    await compareDirectory(join(home, `random-${log}`), { isAllWell: false });
  }
});

test(`in ${damages} corrupted files, Samsa detects every problem that Kafka's tool detects`, compareDamaged);
test("the CLI command has the same output and exit codes as Kafka's tool", compareCommand);

afterAll(() => {
  kafka.end();
  console.log(
    `${totals.runs} runs, ${totals.lines} lines of Kafka's compared; Kafka ended ${totals.ended} times with a stack ` +
      `trace; ${totals.onlySamsa} damages that Kafka does not show`,
  );
});

/** Compares the output of both tools for all files in a directory, running each tool once per set of flags. */
async function compareDirectory(directory: string, { isAllWell = true } = {}) {
  const known = filesBelow(directory).filter((path) => isKafkas(path));
  const logs = known.filter((path) => /\.(log|checkpoint)$/.test(path));
  const indexes = known.filter((path) => /index$/.test(path));
  const of = (topic: string) => logs.filter((path) => path.includes(`${topic}-`));
  const runs: [files: string[], flags: string[]][] = [
    [known, []],
    [logs, ['--deep-iteration']],
    [logs, ['--print-data-log']],
    [logs, ['--print-data-log', '--skip-record-metadata']],
    [logs, ['--deep-iteration', '--max-bytes', '3000']],
    // Kafka's tool misreads the zeros in the metadata log's preallocated indexes as entries, and aborts.
    [indexes.filter((path) => !path.includes('__cluster_metadata')), ['--index-sanity-check']],
    [indexes, ['--verify-index-only']],
    [of('__consumer_offsets'), ['--offsets-decoder']],
    [of('__transaction_state'), ['--transaction-log-decoder']],
    [of('__share_group_state'), ['--share-group-state-decoder']],
    [of('__cluster_metadata'), ['--cluster-metadata-decoder']],
  ];
  for (const [files, flags] of runs) {
    if (files.length === 0) continue;
    const [theirs, ours] = await both(files, flags);
    const what = `${basename(directory)} ${flags.join(' ')}`;
    assert.equal(theirs.end, 'done', `${what}: Kafka's tool ends with ${theirs.end}`);
    assert.equal(firstDifference(ours.out, theirs.out), undefined, what);
    assert.deepEqual(withoutVerdicts(ours.err), sorted(theirs.err), `${what}: standard error`);
    if (isAllWell) assert.deepEqual(wrongVerdicts(ours.err), [], what);
  }
}

/** Corrupts one file in a copy of its directory: a flipped bit, overwritten bytes, or truncation. */
async function compareDamaged() {
  const random = randomNumbers(seed);
  const directories = ['data/codecs-0', 'data/txn-0', 'data/rolled-0', 'data/__cluster_metadata-0', 'samsa/codecs-0'];
  const candidates = directories
    .flatMap((directory) => filesBelow(join(home, directory)))
    .filter((path) => isKafkas(path) && readFileSync(path).length > 0);
  const copy = join(home, 'damaged');
  const wrong: unknown[] = [];
  for (let at = 0; at < damages; at++) {
    const original = candidates[random(candidates.length)]!;
    mkdirSync(copy);
    for (const path of filesBelow(dirname(original))) {
      // Copy only the files of the same segment, because dumping an index reads only that index and its log segment.
      if (basename(path).startsWith(basename(original).split('.')[0]!)) cpSync(path, join(copy, basename(path)));
    }
    const target = join(copy, basename(original));
    const before = readFileSync(original);
    const [how, after] = damaged(before, random);
    writeFileSync(target, after);
    const flags = [[], ['--deep-iteration'], ['--print-data-log'], ['--index-sanity-check']][random(4)]!;
    const what = `damage ${at} of seed ${seed}, ${original.slice(home.length)} ${flags}: ${how}`;
    await compareOne(target, flags, what).catch((error) => wrong.push(error));
    rmSync(copy, { recursive: true });
  }
  if (wrong.length > 0) throw new AggregateError(wrong, wrong.slice(0, 10).join('\n'));
}

async function compareOne(path: string, flags: string[], what: string) {
  const [theirs, ours] = await both([path], flags);
  // A zero-filled index may belong to an open segment. Samsa reports it, but not as an error.
  const found =
    wrongVerdicts(ours.err).length > 0 || ours.err.some((line) => /, followed by preallocated zeros/.test(line));
  if (theirs.end === 'done') {
    assert.equal(firstDifference(ours.out, theirs.out), undefined, what);
    assert.deepEqual(
      withoutVerdicts(ours.err),
      sorted(theirs.err.filter((line) => !isSnapshotSentence(path, line))),
      what,
    );
  } else {
    totals.ended += 1;
    // Kafka's tool aborts midway, possibly after printing some records of a corrupt compressed batch.
    const lines = theirs.out.slice(0, -1);
    const shown = lines.slice(0, lines.findLastIndex((line) => !line.startsWith('| ')) + 1);
    assert.equal(firstDifference(ours.out.slice(0, shown.length), shown), undefined, `${what}: up to ${theirs.end}`);
    assert.ok(found, `${what}: Kafka's tool ends with ${theirs.end}, and Samsa finds nothing wrong`);
  }
  const kafkaFound =
    theirs.out.some((line) => /isvalid: false|^Found \d+ invalid bytes/.test(line)) ||
    theirs.err.some((line) => !/^Non-consecutive|is followed by/.test(line));
  if (kafkaFound) assert.ok(found, `${what}: Kafka's tool finds something wrong, and Samsa does not`);
  if (found && !kafkaFound && theirs.end === 'done') totals.onlySamsa += 1;
  const text = [...ours.out, ...ours.err].join('\n');
  assert.ok(!/^\s+at .*\.(ts|mjs|js):\d+|bug in samsa/m.test(text), `${what}: a stack trace`);
}

/** For an unreadable snapshot, Kafka prints an error message, whereas Samsa prints a `verdict:` line. */
function isSnapshotSentence(path: string, line: string) {
  return path.endsWith('.snapshot') && /^Snapshot|corrupt/i.test(line);
}

function damaged(before: Buffer, random: (bound: number) => number): [string, Buffer] {
  const bytes = Buffer.from(before);
  const at = random(bytes.length);
  switch (random(6)) {
    case 0:
    case 1:
      bytes[at]! ^= 1 << random(8);
      return [`a bit of byte ${at}`, bytes];
    case 2:
      for (let end = Math.min(at + 8, bytes.length), byte = at; byte < end; byte++) bytes[byte] = random(256);
      return [`8 bytes from ${at}`, bytes];
    case 3:
      return [`cut at ${at}`, bytes.subarray(0, at)];
    case 4:
      return [`zeros from ${at}`, bytes.fill(0, at)];
    default:
      return [
        `bytes behind the end`,
        Buffer.concat([bytes, Buffer.from(Array.from({ length: 1 + (at % 100) }, () => random(256)))]),
      ];
  }
}

/** Runs the built `samsa dump-log` command as a child process, with the same arguments as Kafka's tool. */
async function compareCommand() {
  const directory = join(home, 'data', 'codecs-0');
  const files = filesBelow(directory).filter((path) => isKafkas(path));
  const [theirs] = await both(files, ['--print-data-log']);
  const command = (...args: string[]) =>
    spawnSync(process.execPath, [samsaScript(), 'dump-log', ...args], {
      encoding: 'utf8',
      maxBuffer: 1 << 28,
    });
  const fine = command('--print-data-log', '--files', files.join(','));
  assert.equal(firstDifference(fine.stdout.split('\n'), theirs.out), undefined);
  assert.deepEqual([fine.status, fine.stderr.split('\n').length - 1], [0, files.length], fine.stderr);
  const quiet = command('--no-verdict', directory);
  assert.deepEqual([quiet.status, quiet.stderr], [0, '']);
  const missing = command(join(directory, '7.log'));
  assert.equal(missing.status, 1);
  assert.match(missing.stderr, /^verdict: .*7\.log: wrong: ENOENT/);
  for (const wrong of [
    [],
    ['--max-bytes', 'many', files[0]!],
    ['--value-decoder-class', 'MyDecoder', files[0]!],
    ['--no-such-flag'],
  ]) {
    const { status, stderr } = command(...wrong);
    assert.equal(status, 2, `${wrong.join(' ')}: ${stderr}`);
  }
}

/**
 * Runs both tools and returns their output as lines. The last line is empty unless the output ends in the middle of a
 * line.
 */
async function both(files: string[], flags: string[]) {
  totals.runs += 1;
  const stdout = collector();
  const stderr = collector();
  const named = Object.fromEntries(flagPairs(flags));
  const exitCode = await dumpLogFiles(files, named, { stdout: stdout.stream, stderr: stderr.stream });
  const ours = {
    exitCode,
    out: stdout.text().split('\n'),
    err: stderr
      .text()
      .split('\n')
      .filter((line) => line !== ''),
  };
  // Run Kafka's tool after Samsa's, because it can modify the files: when it closes an index that ends with a partial
  // entry, it truncates that index.
  const [end, out, err] = (await kafka.ask([...flags, '--files', files.join(',')].join('\t'))).split(' ');
  const theirs = { end, out: linesOf(out!), err: linesOf(err!).filter((line) => line !== '') };
  totals.lines += theirs.out.length;
  return [theirs, ours] as const;
}

function* flagPairs(flags: string[]): Generator<[string, string | true]> {
  const names = flags.map((flag) => flag.replace(/^--/, '').replace(/-(.)/g, (_, letter) => letter.toUpperCase()));
  for (const [at, name] of names.entries()) {
    if (!flags[at]!.startsWith('--')) continue;
    const next = flags[at + 1];
    yield [name, next === undefined || next.startsWith('--') ? true : next];
  }
}

function collector() {
  const parts: Buffer[] = [];
  const stream = new Writable({
    write(chunk, _, done) {
      parts.push(chunk);
      done();
    },
  });
  return { stream, text: () => Buffer.concat(parts).toString() };
}

function linesOf(base64: string) {
  return base64 === '-' ? [''] : Buffer.from(base64, 'base64').toString().split('\n');
}

/** Returns the first line at which the outputs differ. Text after "skipping." is tool-specific and ignored. */
function firstDifference(ours: string[], theirs: string[]) {
  const form = (line: string | undefined) => line?.replace(/(Error at .*, skipping\.).*/, '$1');
  for (let at = 0; at < Math.max(ours.length, theirs.length); at++) {
    if (form(ours[at]) !== form(theirs[at])) return { line: at + 1, samsa: ours[at], kafka: theirs[at] };
  }
  return undefined;
}

/** Removes Samsa's verdict lines and sorts the rest, because Kafka processes files in hash order. */
function withoutVerdicts(lines: string[]) {
  return sorted(lines.filter((line) => !line.startsWith('verdict: ')));
}

function wrongVerdicts(lines: string[]) {
  return lines.filter((line) => /^verdict: .*: wrong: /.test(line));
}

function sorted(lines: string[]) {
  return [...lines].sort();
}

function isKafkas(path: string) {
  return /\/\d+\.(log|index|timeindex|txnindex|snapshot)$|\.checkpoint$/.test(path);
}

function filesBelow(directory: string) {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

async function writeRandomLog(directory: string, logSeed: number) {
  mkdirSync(directory);
  const history = new RandomBatches(logSeed, { keys: 60, isCompressed: logSeed % 2 === 0, hasAborts: true });
  const startMs = 1_700_000_000_000;
  for (let round = 0; round < 3; round++) {
    const nowMs = startMs + round * 30_000;
    await runSamsa({
      directory,
      config: {
        segmentBytes: 10_000,
        indexIntervalBytes: 300,
        cleanupPolicy: new Set(['compact']),
        fileDeleteDelayMs: 0,
      },
      nowMs,
      wasCleanlyClosed: true,
      appended: Array.from({ length: 80 }, () => history.next(nowMs)).flat(),
      from: round === 2 ? 0 : -1,
      mapBytes: 24 * 2000,
      isInWorker: false,
    });
  }
}

/** A seeded random number generator (mulberry32). */
function randomNumbers(start: number) {
  let state = start;
  return (bound: number) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) % bound;
  };
}
