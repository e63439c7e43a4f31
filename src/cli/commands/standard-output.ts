/** Tells an output whose reader has left, which is no failure, from one that cannot be written, such as a full disk. */
import { fstatSync, writeSync } from 'node:fs';
import { ExitCode } from '../exit-code.ts';
import type { OutputStream } from './output.ts';

/** The reason of an abort signal when nothing more can be printed. */
export class OutputEnded extends Error {
  override readonly name = 'AbortError';
}

/** Whether a signal such as SIGINT has stopped the command, as opposed to the end of its output. */
export function isInterrupted(signal: AbortSignal): boolean {
  return signal.aborted && !(signal.reason instanceof OutputEnded);
}

/**
 * Returns the standard output of this process, and calls `onEnded` when a write fails. Unless the reader has left, the
 * failure is reported once, and the process exits with a non-zero code whatever the command returns.
 */
export function standardOutput(onEnded: () => void): OutputStream {
  const { stdout, stderr } = process;
  let hasFailed = false;
  const onError = (failure: NodeJS.ErrnoException): void => {
    // EPIPE comes from a closed pipe, as in `samsa consume … | head`, and EIO from a closed terminal.
    const hasReaderLeft = failure.code === 'EPIPE' || (failure.code === 'EIO' && stdout.isTTY);
    if (!hasReaderLeft && !hasFailed) {
      hasFailed = true;
      stderr.write(`samsa: the output is incomplete, because it cannot be written: ${failure.message}\n`);
      process.once('exit', () => {
        process.exitCode = ExitCode.FAILED;
      });
    }
    onEnded();
  };

  stdout.on('error', onError);
  return isFile(stdout.fd) ? fileOutput(stdout.fd, onError) : stdout;
}

function isFile(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isFile();
  } catch {
    // Not every runtime can inspect a terminal or a pipe.
    return false;
  }
}

/** Node's own stream for a file reports success for a partial write, which is how a disk fills up. */
function fileOutput(descriptor: number, onError: (failure: Error) => void): OutputStream {
  return {
    write(text, done) {
      const bytes = typeof text === 'string' ? Buffer.from(text) : text;
      try {
        for (let written = 0; written < bytes.length;) {
          written += writeSync(descriptor, bytes, written, bytes.length - written);
        }
      } catch (failure) {
        if (!(failure instanceof Error)) throw failure;
        onError(failure);
        done?.(failure);
        return;
      }
      done?.();
    },
  };
}
