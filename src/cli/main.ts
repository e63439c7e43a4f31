/** The entry point of the `samsa` command-line tool. */
import { CommanderError } from 'commander';
import { leaveClosedTerminals } from '../common/platform/closed-terminal.ts';
import { ExitCode } from './exit-code.ts';
import { createProgram, withDefaultCommand } from './program.ts';

process.on('exit', leaveClosedTerminals);
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (failure: NodeJS.ErrnoException) => {
    // EPIPE means that the reader has closed the pipe, as in `samsa --help | head -1`. Other errors stay fatal, unless
    // the command has its own listener.
    if (failure.code !== 'EPIPE' && stream.listenerCount('error') === 1) throw failure;
  });
}

/** The built command awaits this, so that Node fails if the event loop ends first. */
export const finished = run();

async function run(): Promise<void> {
  const args = withDefaultCommand(process.argv.slice(2));
  const program = await createProgram(args);
  try {
    await program.parseAsync([...process.argv.slice(0, 2), ...args]);
  } catch (failure) {
    if (!(failure instanceof CommanderError)) throw failure;
    // Commander has already printed the error. `--help` and `--version` also throw, with exit code 0.
    process.exitCode = failure.exitCode === 0 ? ExitCode.OK : ExitCode.USAGE;
  }
}
