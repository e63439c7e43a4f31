/**
 * A format is a fact about a topic's records. Saving a plain schema and writing with default choices both compare what
 * they would use with the topic's newest keys or values (ADR 0340).
 */
import type { Cluster } from '../../client/cluster.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import { formatGuid } from '../../client/schemas/schema-content.ts';
import { isBinary } from '../../common/text/binary.ts';
import { RegistryError } from './errors.ts';
import type { SampleFit } from './formats/sample-fit.ts';
import { newestRecords } from './newest-records.ts';
import { versionsWithId } from './queries.ts';
import type { TopicPart } from './saved-choice.ts';
import type { RegistryState } from './store/state.ts';
import { type Framing, hasSchemaId, idHeaderOf, schemaMark } from './wire.ts';

export type Format =
  /** The type is undefined if the registry lacks the ID. */
  | { readonly kind: 'id'; readonly schemaType: string | undefined }
  /** Data that fits the schema in question. Without a framing, it stands for any. */
  | { readonly kind: 'plain'; readonly schemaType: string; readonly framing: Framing | undefined }
  /** Data without a schema ID that does not fit the schema in question, if there is one. */
  | { readonly kind: 'text' | 'binary' };

export interface FormatQuestion extends TopicPart {
  /** The format that would be written or saved. */
  readonly wanted: Format;
  /** Tries the schema in question on data without a schema ID. */
  readonly fit?: ((values: readonly Buffer[]) => Promise<SampleFit>) | undefined;
}

export interface FormatAnswer {
  /** The format of the records, if none of them has the wanted one. Undefined too if there is no record to tell by. */
  readonly other: Format | undefined;
  readonly fit: SampleFit | undefined;
}

/** The records contradict a setting or a default. The message names both formats. */
export class FormatConflict extends RegistryError {
  constructor(message: string) {
    super('INVALID_REQUEST', message);
  }
}

/** A `catch` handler that adds an interface's way to override a conflict to its message. */
export function advising(advice: string): (failure: unknown) => never {
  return (failure) => {
    throw failure instanceof FormatConflict ? new FormatConflict(`${failure.message}. ${advice}`) : failure;
  };
}

/**
 * Compares a format with that of a topic's newest records. One record that has it is enough, so that a topic whose
 * format is changing, or that has some bad records, stays writable.
 */
export async function compareFormat(
  cluster: Cluster,
  state: RegistryState,
  question: FormatQuestion,
): Promise<FormatAnswer> {
  const { part, wanted } = question;
  let answer: FormatAnswer = { other: undefined, fit: undefined };
  for await (const sample of newestRecords(cluster, question)) {
    const seen = sample.map((each) => apparentFormat(state, each, question));
    if (seen.some((each) => matches(each, wanted))) return { other: undefined, fit: undefined };
    if (sample.length === 0) continue;

    const fit = await question.fit?.(sample.map((each) => each[part]!));
    const formats = seen.map((each, at): Format => {
      const framing = idHeaderOf(sample[at]!, part) ? undefined : fit?.framings[at];
      return framing === undefined ? each : { kind: 'plain', schemaType: fit!.schemaType, framing };
    });
    if (formats.some((each) => matches(each, wanted))) return { other: undefined, fit };

    // An ID that the registry lacks may be one of a deleted schema, which says nothing against writing another.
    const telling = formats.filter((each) => !(wanted.kind === 'id' && each.kind === 'id' && !each.schemaType));
    answer = { other: mostCommon(telling), fit };
  }
  return answer;
}

/** What can be told about a key or value without a plain schema. */
function apparentFormat(state: RegistryState, record: ConsumedMessage, { topic, part }: TopicPart): Format {
  const id = schemaMark(record, part)?.id;
  if (id !== undefined) {
    const [schema] =
      typeof id === 'number' ? versionsWithId(state, id, `${topic}-${part}`) : state.withGuid(formatGuid(id));
    if (schema !== undefined || hasSchemaId(record, part)) return { kind: 'id', schemaType: schema?.schemaType };
  }
  return { kind: isBinary(record[part]!) ? 'binary' : 'text' };
}

function matches(format: Format, wanted: Format): boolean {
  if (format.kind === 'id' && wanted.kind === 'id') return format.schemaType === wanted.schemaType;
  if (format.kind === 'plain' && wanted.kind === 'plain') return format.framing === (wanted.framing ?? format.framing);
  return format.kind === wanted.kind;
}

function mostCommon(formats: readonly Format[]): Format | undefined {
  const groups = [...Map.groupBy(formats, nameOfFormat).values()];
  return groups.sort((a, b) => b.length - a.length)[0]?.[0];
}

const TYPE_NAMES: Readonly<Record<string, string>> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON' };

function nameOfFormat(format: Format): string {
  if (format.kind === 'id') {
    const { schemaType } = format;
    return schemaType ? `${TYPE_NAMES[schemaType]} with a schema ID` : 'data with a schema ID that the registry lacks';
  }
  if (format.kind !== 'plain') return format.kind === 'text' ? 'text' : 'binary data without a schema ID';

  const { schemaType, framing = 'none' } = format;
  return `${TYPE_NAMES[schemaType]} ${framing === 'none' ? 'without a schema ID' : `with the framing ${framing}`}`;
}

/** Names both formats, as the first half of a sentence. */
export function contrast({ topic, part, wanted }: FormatQuestion, other: Format): string {
  const isMisfit = wanted.kind === 'plain' && other.kind === 'binary';
  const found = isMisfit ? 'binary data that does not fit the schema' : nameOfFormat(other);
  return `the newest ${part}s of ${topic} are ${found}, not ${nameOfFormat(wanted)}`;
}
