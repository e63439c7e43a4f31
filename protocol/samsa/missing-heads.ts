/** The tagged field of BrokerHeartbeat that lists the replicas whose oldest segments are missing (ADR 0161). */
import { decodeWhole, encodeWhole } from '../codec.ts';
import { array, int32, int64, message, type UnknownTaggedField, uuid } from '../schema/table.ts';
import { TAGS } from './tags.ts';

export interface MissingHeadReport {
  readonly topicId: string;
  readonly partition: number;
  /** The first offset that the replica still has. */
  readonly firstOffset: number;
}

const missingHeads = message({
  name: 'MissingHeads',
  versions: '0',
  flexible: 'none',
  fields: { replicas: array('0', { topicId: uuid('0'), partition: int32('0'), firstOffset: int64('0') }) },
});

export function encodeMissingHeads(replicas: readonly MissingHeadReport[]): UnknownTaggedField[] {
  return replicas.length === 0 ? [] : [{ tag: TAGS.missingHeads, data: encodeWhole(missingHeads, 0, { replicas }) }];
}

export function decodeMissingHeads(fields: readonly UnknownTaggedField[] = []): readonly MissingHeadReport[] {
  const data = fields.find(({ tag }) => tag === TAGS.missingHeads)?.data;
  return data === undefined ? [] : decodeWhole(missingHeads, 0, data).replicas;
}
