/** Recognizes and counts the messages that were not decoded, including those that may need a plain schema (ADR 0340). */
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { isBinary } from '../../../common/text/binary.ts';
import { type DecodedMessage, schemaMark } from '../../schema-registry/wire.ts';

/** Whether a value without a schema ID is still binary after decoding. Binary integers start with a zero byte. */
export function needsPlainSchema(message: DecodedMessage): boolean {
  const { value, valueSchema } = message;
  if (value === null || valueSchema !== undefined || value[0] === 0) return false;
  return isBinary(value) && schemaMark(message, 'value') === undefined;
}

interface UndecodedMessage {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly detail: string;
}

/** Counts the messages that were not decoded, and remembers the first. */
export class Undecoded {
  count = 0;
  first: UndecodedMessage | undefined;

  /** Does nothing if there is no reason. */
  add({ topic, partition, offset }: DecodedMessage, detail: string | undefined): void {
    if (detail === undefined) return;
    this.count++;
    this.first ??= { topic, partition, offset, detail };
  }
}

export function nameOf({ topic, partition, offset }: Omit<UndecodedMessage, 'detail'>): string {
  return `offset ${offset} of ${partitionName({ topic, partition })}`;
}
