/** Tries a plain schema on a sample of a topic's keys or values. */
import { isBinary } from '../../../common/text/binary.ts';
import type { Framing, PlainUse } from '../wire.ts';
import { Output, ValueTooLargeError } from './bytes/output.ts';
import type { ParsedSchema } from './format.ts';
import { UNKNOWN_FIELDS } from './protobuf/fields.ts';

/** Bytes that decode to this much JSON fit the schema, so a trial need not read on. */
const MAX_TRIAL_BYTES = 64 * 1024;
const MAX_OTHER_TYPES = 200;

export interface SampleFit {
  readonly schemaType: string;
  /** The framing of each value, or undefined if the value does not fit the schema. */
  readonly framings: readonly (Framing | undefined)[];
  /** The framing of the sample as a whole. Undefined if it has as many values with one as without. */
  readonly framing: Framing | undefined;
  /** Protobuf only: whether every value that fits has fields that its message type lacks. */
  readonly hasUnknownFields: boolean;
  /** If the message type does not have all fields of any value, the types of the same file that have those of all. */
  readonly betterTypes: readonly string[];
}

/** A loose fit has unknown fields. */
type Fit = 'none' | 'loose' | 'exact';

interface Trial {
  readonly bare: Fit;
  readonly framed: Fit;
  /** What a reader makes of this value alone. */
  readonly looksFramed: boolean;
}

export function fitSample(
  schema: ParsedSchema,
  use: PlainUse,
  values: readonly Buffer[],
): Omit<SampleFit, 'schemaType'> {
  // With a schema ID, the default is the first message type.
  const message = schema.plainMessageType?.(use.message || schema.messageTypes?.()[0]);
  const frameName = schema.frame?.(message).name;
  const trials = trialsOf(schema, message, values);

  // A value can fit both ways, because a length can also be a tag. The values that fit only one way decide for it.
  const onlyFramed = trials.filter(({ bare, framed }) => bare === 'none' && framed !== 'none').length;
  const onlyBare = trials.filter(({ bare, framed }) => bare !== 'none' && framed === 'none').length;
  const isClear = onlyFramed !== onlyBare || (onlyBare === 0 && trials.some((each) => each.looksFramed));
  const framing = isClear ? (onlyBare > onlyFramed ? 'none' : frameName) : undefined;

  const prefersFrame = (use.framing ?? framing ?? 'none') !== 'none';
  const framings = trials.map(({ bare, framed }) => {
    if (framed !== 'none' && (prefersFrame || bare === 'none')) return frameName;
    return bare === 'none' ? undefined : 'none';
  });

  const isNeverExact = !trials.some(isExact);
  const others = isNeverExact ? (schema.messageTypes?.() ?? []).slice(0, MAX_OTHER_TYPES) : [];
  return {
    framings,
    framing: frameName && framing,
    hasUnknownFields: isNeverExact && framings.some((each) => each !== undefined),
    betterTypes: others.filter((other) => values.every((value) => isExact(trialsOf(schema, other, [value])[0]!))),
  };
}

function isExact({ bare, framed }: Trial): boolean {
  return bare === 'exact' || framed === 'exact';
}

function trialsOf(schema: ParsedSchema, message: string | undefined, values: readonly Buffer[]): Trial[] {
  const frame = schema.frame?.(message);
  const output = new Output();
  const decode = schema.decoder(output, { message });

  const fitOf = (value: Buffer, start: number): Fit => {
    output.length = 0;
    output.limitTo(MAX_TRIAL_BYTES);
    try {
      decode(value, start, value.length);
    } catch (failure) {
      return failure instanceof ValueTooLargeError ? 'exact' : 'none';
    }

    const json = output.bytes.subarray(0, output.length);
    if (message === undefined || !json.includes(`"${UNKNOWN_FIELDS}":`)) return 'exact';
    // Many short texts are valid Protobuf by chance.
    return isBinary(value) ? 'loose' : 'none';
  };

  return values.map((value) => {
    const dataStart = frame?.dataStart(value, 0, value.length, true) ?? 0;
    const framed = dataStart > 0 ? fitOf(value, dataStart) : 'none';
    const looksFramed = framed !== 'none' && frame!.dataStart(value, 0, value.length, false) > 0;
    return { bare: fitOf(value, 0), framed, looksFramed };
  });
}
