/** The Logger interface on top of pino. Writes readable lines on a terminal, and JSON lines everywhere else. */
import { createRequire } from 'node:module';
import type { DestinationStream } from 'pino';
import { printable } from '../printable.ts';
import type { Logger } from './logger.ts';

const require = createRequire(import.meta.url);
/** Loads pino on first use, because most test brokers never log a line. */
const loadPino = (): typeof import('pino') => require('pino');

const MAX_WAITING_CHARACTERS = 1_000_000;

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent';

export interface LogOutputOptions {
  /**
   * Whether to print human-readable lines instead of JSON. pino-pretty is loaded only if so, because loading it takes a
   * tenth of the startup time.
   */
  readonly pretty: boolean;
  readonly colors?: boolean;
  /** The stream that the log is written to. Defaults to standard output. */
  readonly destination?: DestinationStream;
}

export interface PinoLoggerOptions extends LogOutputOptions {
  readonly level: LogLevel;
}

/** Creates a logger that writes synchronously, so that the last line before a crash is not lost. */
export async function createPinoLogger(options: PinoLoggerOptions): Promise<Logger> {
  return jsonLogger(options.level, await logOutput(options));
}

/** Creates a logger that writes JSON lines to `destination`. */
export function jsonLogger(level: LogLevel, destination: DestinationStream): Logger {
  const pino = loadPino();
  return pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
}

export async function logOutput({ pretty, colors = false, destination }: LogOutputOptions): Promise<DestinationStream> {
  const output = destination ?? standardOutput();
  return pretty ? prettyStream(output, colors) : output;
}

/**
 * Lines that cannot be written, because the terminal is closed or the disk is full, are buffered up to a limit and then
 * dropped. The broker keeps running.
 */
function standardOutput(): DestinationStream {
  const output = loadPino().destination({ fd: 1, sync: true, maxLength: MAX_WAITING_CHARACTERS });
  output.on('error', () => {});
  return output;
}

async function prettyStream(output: DestinationStream, colorize: boolean): Promise<DestinationStream> {
  const { prettyFactory } = await import('pino-pretty');
  const prettify = prettyFactory({
    colorize,
    translateTime: 'SYS:HH:MM:ss.l',
    singleLine: true,
    // The `node` field is present only when several nodes write to the same log output.
    ignore: 'node,logger',
    messageFormat: '{if node}node {node}: {end}{msg}',
  });
  const withoutControls = (_key: string, value: unknown) => (typeof value === 'string' ? printable(value) : value);
  return {
    write(line) {
      try {
        output.write(prettify(JSON.parse(line, withoutControls)));
      } catch {
        // If a node was killed while writing, its last log line may be incomplete.
        output.write(printable(line));
      }
    },
  };
}
