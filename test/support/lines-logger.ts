import type { Logger } from '../../src/common/platform/logging/logger.ts';

/** Creates a logger that appends every message to `lines`. */
export function linesLogger(lines: string[]): Logger {
  const add = (_fields: object, message: string): void => {
    lines.push(message);
  };
  const logger: Logger = { debug: add, info: add, warn: add, error: add, child: () => logger };
  return logger;
}
