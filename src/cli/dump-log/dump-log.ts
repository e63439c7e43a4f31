/**
 * `samsa dump-log`. Standard output matches that of Kafka's `DumpLogSegments`, but this command also dumps some small
 * files that Kafka's tool does not support. The validation result for each file and the final mismatch report go to
 * standard error.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../commands/arguments.ts';
import { ExitCode } from '../exit-code.ts';
import { dumpFile } from './dump-file.ts';
import { KafkaReport } from './kafka-report.ts';
import { LineWriter } from './line-writer.ts';
import type { DumpLogFlags } from './options.ts';
import { type DumpOptions, dumpOptions } from './options.ts';
import { formatVerdict, type Verdict } from './verdict.ts';

export interface DumpStreams {
  readonly stdout: NodeJS.WritableStream;
  readonly stderr: NodeJS.WritableStream;
}

/**
 * The files in a log directory that cannot be dumped: the lock file, marker files, the journal, and the file that
 * reserves disk space.
 */
const NON_DATA_FILES: ReadonlySet<string> = new Set([
  '.lock',
  '.disk-session',
  '.catching-up',
  '.samsa-reserve',
  '.samsa-clock',
  '.samsa-journal',
  '.samsa-logs',
  '.samsa-checkpoint',
  '.samsa-manifest',
  '.samsa-manifest.outdated',
]);

/** Resolves to the exit code once all output has been written or standard output has been closed. */
export async function dumpLogFiles(
  files: readonly string[],
  flags: DumpLogFlags,
  { stdout, stderr }: DumpStreams,
): Promise<number> {
  let options: DumpOptions;
  try {
    options = dumpOptions(files, flags);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    stderr.write(`samsa: ${error.message}\n`);
    return ExitCode.USAGE;
  }

  const out = new LineWriter(stdout);
  const errors = new LineWriter(stderr);
  const report = new KafkaReport();
  let exitCode: number = ExitCode.OK;

  for (const path of options.paths.flatMap((named) => [...filesIn(named)])) {
    await out.line(`Dumping ${path}`);
    const lines = dumpFile(path, options, report);
    let step = lines.next();
    for (; step.done !== true && !out.isClosed; step = lines.next()) await out.line(step.value);
    await out.flush();
    if (step.done !== true) {
      lines.return(undefined);
      break;
    }

    const verdict: Verdict | undefined = step.value;
    if (verdict === undefined) {
      await errors.line(`Ignoring unknown file ${path}`);
    } else {
      if (verdict.faults.length > 0) exitCode = ExitCode.FAILED;
      if (options.withVerdict) await errors.line(formatVerdict(path, verdict));
    }
    await errors.flush();
  }

  for (const line of report.lines()) await errors.line(line);
  await errors.flush();
  return exitCode;
}

/** Recursively yields the files in a directory, sorted by name. If `path` is not a directory, yields `path` itself. */
function* filesIn(path: string): Generator<string> {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
    yield path;
    return;
  }
  const entries = readdirSync(path, { withFileTypes: true });
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (entry.isDirectory()) yield* filesIn(join(path, entry.name));
    else if (entry.isFile() && !NON_DATA_FILES.has(entry.name)) yield join(path, entry.name);
  }
}
