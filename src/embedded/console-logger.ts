import type { Logger } from '../common/platform/logging/logger.ts';

type Write = (message: string, ...fields: object[]) => void;

/** The methods of `console` and of NestJS's `Logger`. */
export interface ConsoleLike {
  debug: Write;
  log: Write;
  warn: Write;
  error: Write;
}

/**
 * Adapts a logger to the `Logger` interface. A pino-like logger is returned unchanged. Any other logger is wrapped so
 * that it receives the message first and the fields second.
 */
export function loggerOf(given: Logger | ConsoleLike): Logger {
  return 'child' in given ? given : consoleLogger(given, {});
}

function consoleLogger(target: ConsoleLike, bindings: object): Logger {
  const write = (level: keyof ConsoleLike) => (fields: object, message: string) =>
    target[level](message, { ...bindings, ...fields });
  return {
    debug: write('debug'),
    info: write('log'),
    warn: write('warn'),
    error: write('error'),
    child: (fields) => consoleLogger(target, { ...bindings, ...fields }),
  };
}
