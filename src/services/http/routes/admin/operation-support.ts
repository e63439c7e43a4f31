/** Parses the parameters that several routes of changes share. */
import { AlterConfigOp } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { type Address, parseAddress } from '../../../../client/connection/client-config.ts';
import { bytesPerSecondOf, unitOf, withoutUnit } from '../../../../common/config/units.ts';

/** Parses a throttle rate, such as `50MB`, and returns it in bytes per second. */
export function rateOf(throttle: string | number): number {
  const rate = bytesPerSecondOf(String(throttle));
  if (rate !== undefined) return rate;
  throw new KafkaError('INVALID_REQUEST', `throttle must be a size per second such as 50MB, not '${throttle}'`);
}

export function addressOf(text: string | undefined): Address | undefined {
  try {
    return text === undefined ? undefined : parseAddress(text);
  } catch (cause) {
    throw new KafkaError('INVALID_REQUEST', `address must be host:port, not '${text}'`, { cause });
  }
}

export function configChangesOf(configs: Readonly<Record<string, string | number | boolean | null>>) {
  return Object.entries(configs).map(([name, value]) => ({
    name,
    value: value === null ? null : withoutUnit(String(value), unitOf(name)),
    configOperation: value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET,
  }));
}
