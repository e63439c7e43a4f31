/**
 * The logging interface. As in pino, methods take the fields first, then the message.
 * @example const logger: Logger = { ...silentLogger, error: (fields, message) => console.error(message, fields) };
 */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  /** A logger that adds `fields` to every line. */
  child(fields: object): Logger;
}

/**
 * A logger that discards everything, for tests and embedded brokers.
 * @example await startBroker({ logger: silentLogger });
 */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => silentLogger,
};
