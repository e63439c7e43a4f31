/**
 * Generates a body for any protocol message from its schema. Most of the generated values are valid given the
 * receiver's current state, and some are deliberately invalid.
 */
import { type Field, type Fields, inVersions, isNullable, type ScalarKind } from '../../protocol/schema/table.ts';
import { NUMBERS, STRINGS } from './corpus/values.ts';
import type { FuzzRandom } from './support.ts';

/**
 * Candidate values for fields, keyed by field name or by `parent.name` (which takes precedence). If a candidate is a
 * function, it is called to produce the value. For an array field, a scalar candidate is used as one element, whereas
 * an array or null is used as the whole field. If a candidate is `undefined`, a value is generated from the schema.
 */
export type Values = Readonly<Record<string, readonly unknown[]>>;

export interface KnownValues {
  /** Valid values for each field, keyed by field name. */
  readonly byName: Values;
  /** Values for fields that are never fuzzed, because they set a wait time or could legitimately stop the broker. */
  readonly fixed?: Values;
  /**
   * Controls how often invalid values are generated: on average, one in every `oddness` fields gets an invalid value.
   */
  readonly oddness: number;
  /** Additional candidate numbers, strings and UUIDs, which may be used for any field of the matching type. */
  readonly numbers: readonly number[];
  readonly strings: readonly string[];
  readonly uuids: readonly string[];
}

const LIMITS: Partial<Record<ScalarKind, readonly [number, number]>> = {
  int8: [-0x80, 0x7f],
  int16: [-0x8000, 0x7fff],
  uint16: [0, 0xffff],
  int32: [-0x80000000, 0x7fffffff],
  uint32: [0, 0xffffffff],
};

function anyScalar(random: FuzzRandom, kind: ScalarKind, known: KnownValues): unknown {
  switch (kind) {
    case 'bool':
      return random.oneIn(2);
    case 'string':
      return random.one(random.oneIn(2) ? STRINGS : known.strings);
    case 'uuid':
      return random.one(known.uuids);
    case 'bytes':
    case 'records':
      return random.bytes(random.below(80));
    case 'float64':
      return random.one([0, -1, 0.5, 1e308, Number.NaN, Number.POSITIVE_INFINITY]);
    default:
      return random.one(random.oneIn(2) ? NUMBERS : known.numbers);
  }
}

/** Coerces numbers into the range of the field type. */
function asKind(value: unknown, kind: ScalarKind): unknown {
  if (typeof value !== 'number' || kind === 'float64') return value;
  if (kind === 'int64bits') return BigInt(value);
  const [least, most] = LIMITS[kind] ?? [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER];
  return Math.min(Math.max(value, least), most);
}

export function bodyOf(random: FuzzRandom, fields: Fields, version: number, known: KnownValues, parent = ''): object {
  const body: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(fields)) {
    if (!inVersions(field.versions, version)) continue;
    const lookUp = (values: Values = {}) => values[`${parent}.${name}`] ?? values[name];
    const fixed = lookUp(known.fixed);
    const from = fixed ?? (random.oneIn(known.oddness) ? undefined : lookUp(known.byName));
    const choose = (): unknown => {
      const value = from === undefined ? undefined : random.one(from);
      return typeof value === 'function' ? value(random) : value;
    };
    body[name] = fieldOf(name, field, choose, from !== undefined);
  }
  return body;

  function fieldOf(name: string, field: Field, choose: () => unknown, fits: boolean): unknown {
    const { kind, element } = field;
    const chosen = choose();
    const wantsNull = chosen === null || (!fits && random.oneIn(5));
    if (wantsNull && isNullable(field, version)) return null;
    const scalar = (of: ScalarKind, value: unknown) => asKind(value ?? anyScalar(random, of, known), of);
    if (kind === 'struct') return chosen ?? bodyOf(random, field.fields!, version, known, name);
    if (kind !== 'array') return scalar(kind, chosen);
    if (Array.isArray(chosen)) return chosen;
    return Array.from({ length: random.oneIn(4) ? random.below(4) : 1 }, () => {
      if (typeof element !== 'string') return bodyOf(random, element!, version, known, name);
      const one = choose();
      return scalar(element, Array.isArray(one) ? undefined : one);
    });
  }
}
