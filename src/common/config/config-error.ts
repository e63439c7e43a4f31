import { abridged } from '../text/wording.ts';

/**
 * Thrown when an invalid configuration prevents the broker from starting. The message names the key, the value and what
 * is allowed.
 * @example await startBroker({ configs: { 'num.partitions': 0 } }).catch((error) => error instanceof ConfigError);
 */
export class ConfigError extends Error {
  override readonly name: string = 'ConfigError';
  readonly code: string = 'CONFIG_ERROR';
}

/** Thrown when the init file (`--init`) is invalid. The message starts with the location of the error in the file. */
export class InitError extends ConfigError {
  override readonly name = 'InitError';
  override readonly code = 'CONFIG_INVALID_INIT';
}

/** Thrown for a value that violates the key's type or limits. */
export class InvalidValueError extends ConfigError {
  override readonly name = 'InvalidValueError';
  override readonly code = 'CONFIG_INVALID_VALUE';
  readonly key: string;
  /** The value as the user wrote it. */
  readonly value: string;

  constructor(key: string, value: string, reason: string, allowed: string) {
    super(`${key}=${abridged(value)} is not allowed: ${reason}. Valid values: ${allowed}.`);
    this.key = key;
    this.value = value;
  }
}
