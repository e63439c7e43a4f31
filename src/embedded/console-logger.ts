import type { Logger } from '../common/platform/logging/logger.ts';
import { codedError } from '../common/text/coded-errors.ts';

type Write = (message: string, ...fields: object[]) => void;

/** The methods of `console` and of NestJS's `Logger`. */
export type ConsoleLike = { debug: Write; warn: Write; error: Write } & ({ log: Write } | { info: Write });

/**
 * Adapts a logger to the `Logger` interface. A pino-like logger is returned unchanged. Any other logger is wrapped so
 * that it receives the message first and the fields second.
 */
export function loggerOf(given: Logger | ConsoleLike): Logger {
  if ('child' in given) return given;
  if ('log' in given || 'info' in given) return consoleLogger(given, {});
  throw codedError('INVALID_ARGUMENT', 'logger must have a log() or info() method, as console does');
}

function consoleLogger(target: ConsoleLike, bindings: object): Logger {
  const write = (method: Write) => (fields: object, message: string) => method(message, { ...bindings, ...fields });
  return {
    debug: write((...line) => target.debug(...line)),
    info: write((...line) => ('log' in target ? target.log(...line) : target.info(...line))),
    warn: write((...line) => target.warn(...line)),
    error: write((...line) => target.error(...line)),
    child: (fields) => consoleLogger(target, { ...bindings, ...fields }),
  };
}
