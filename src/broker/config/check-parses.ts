import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { ConfigKey } from '../../common/config/catalogue/key.ts';
import { InvalidValueError } from '../../common/config/config-error.ts';
import { parseValue } from '../../common/config/value.ts';

/** Throws `error` for a client if `text` does not match the key's type or is outside its limits. */
export function checkParses(name: string, key: ConfigKey, text: string, error: ErrorName = 'INVALID_CONFIG'): void {
  try {
    parseValue(name, key, text);
  } catch (cause) {
    if (!(cause instanceof InvalidValueError)) throw cause;
    throw new KafkaError(error, cause.message, { cause });
  }
}
