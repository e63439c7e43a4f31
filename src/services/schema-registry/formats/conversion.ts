/**
 * Gives the values in a CSV row or a JSON document the types that a schema declares, in every format. A value is
 * converted if it can mean only one value of its field. Otherwise it is refused, here or by the encoder.
 */
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { invalidValue } from '../errors.ts';
import { type Output, ValueTooLargeError } from './bytes/output.ts';
import type { Encode, ValueType } from './format.ts';
import { type JsonMap, JsonNumber, type JsonTree, looseNumber, parseValue, printJson } from './json-tree.ts';
import { exactText } from './scalars.ts';
import { TimeConverter } from './times.ts';

export interface ConversionOptions {
  /** Whether the values are CSV rows, whose cells are all text. */
  readonly csv?: boolean | undefined;
  /** The field of the values that the keys were taken from. */
  readonly keyField?: string | undefined;
  /** The text that the CSV reader has replaced with null. Default: an empty cell. */
  readonly nullText?: string | undefined;
  /** The time zone of the timestamps that have none. */
  readonly timeZone?: string | undefined;
}

const TRUE = /^(?:true|t|yes|y|1)$/i;
const FALSE = /^(?:false|f|no|n|0)$/i;
/** PostgreSQL prints bytes as `\x6869`, and MySQL as `0x6869`. */
const HEX = /^[\\0]x(?:[\da-f]{2})*$/i;

export class Converter {
  /** The keys that change with their field, so that the ID `1001.0` gives the key `1001`. */
  readonly changedKeys = new Map<string, string>();
  readonly #options: ConversionOptions;
  readonly #times: TimeConverter;
  readonly #children = new Map<ValueType, Map<string, ValueType>>();
  readonly #fieldNames = new Map<string, string>();

  /** Throws if the time zone is unknown. */
  constructor(options: ConversionOptions = {}) {
    this.#options = options;
    this.#times = new TimeConverter(options.timeZone);
  }

  /** JSON is converted only if `encode` refuses it, so what a decoder has printed is neither changed nor slowed down. */
  around(encode: Encode, output: Output, typeOf: () => ValueType): Encode {
    let type: ValueType | undefined;
    return (json, start, end) => {
      const { length } = output;
      try {
        if (!this.#options.csv) return encode(json, start, end);
      } catch (failure) {
        if (failure instanceof ValueTooLargeError) throw failure;
        output.length = length;
      }

      // This reports a fault of the text itself, which takes precedence over a mismatch.
      const given = parseValue(exactText(json.subarray(start, end)));
      type ??= typeOf();
      const typed = this.#options.csv && given instanceof Map ? this.#row(given, type) : this.#value(given, type, '');
      const text = Buffer.from(printJson(typed));
      encode(text, 0, text.length);
    };
  }

  #row(row: JsonMap, rowType: ValueType): JsonMap {
    const typed: JsonMap = new Map();
    const columns = new Map<string, string>();
    for (const [column, cell] of row) {
      const field = getOrInsert(this.#fieldNames, column, () => fieldNameOf(column, rowType));
      // Beside the column `id`, the column `ID` is something else.
      const name = row.has(field) ? column : field;
      if (columns.has(name)) throw invalidValue(`the columns ${columns.get(name)} and ${column} both match ${name}`);
      columns.set(name, column);

      const type = this.#child(rowType, name);
      const isNullable = type.kinds.includes('null');
      // In a field that cannot be null, an empty cell is just empty.
      const given = cell === null && !this.#options.nullText && !isNullable ? '' : cell;
      const isBlank = typeof given === 'string' && given.trim() === '' && !takesText(type);
      // A blank cell that cannot be null is left out, so that the field's default applies.
      if (!isBlank) typed.set(name, this.#value(given, type, column));
      else if (isNullable) typed.set(name, null);
    }
    return typed;
  }

  #value(value: JsonTree, type: ValueType, path: string): JsonTree {
    if (Array.isArray(value)) {
      return value.map((item, at) => this.#value(item, this.#child(type, ''), `${path}[${at}]`));
    }
    if (value instanceof Map) {
      const prefix = path && `${path}.`;
      return new Map(
        [...value].map(([name, each]) => [name, this.#value(each, this.#child(type, name), prefix + name)]),
      );
    }

    const isScalar = typeof value === 'string' || value instanceof JsonNumber;
    if (!isScalar || takesText(type) || (!this.#options.csv && isLiteralInJson(type))) return value;

    const typed = this.#scalar(value, type, path || 'it');
    if (path.toLowerCase() === this.#options.keyField?.toLowerCase()) {
      const [from = '', to = ''] = [value, typed].map((each) => (typeof each === 'string' ? each : printJson(each)));
      // A key that has a schema of its own is quoted.
      if (from !== to) this.changedKeys.set(from, to).set(printJson(value), JSON.stringify(to));
    }
    return typed;
  }

  /** A value that does not fit is returned as it is, for the encoder to report. */
  #scalar(value: string | JsonNumber, { kinds, time }: ValueType, path: string): JsonTree {
    const given = typeof value === 'string' ? value.trim() : value;
    if (time !== undefined) return this.#times.convert(given, time, path);

    const hasFraction = kinds.includes('number') || kinds.includes('decimal');
    const isNumeric = hasFraction || kinds.includes('integer');
    if (isNumeric && given instanceof JsonNumber) return given;

    const text = typeof given === 'string' ? given : given.text;
    const number = isNumeric ? looseNumber(text) : undefined;
    if (number !== undefined) return hasFraction ? number : integerOf(number, path);
    if (isNumeric && /\d,\d/.test(text)) {
      throw invalidValue(`${path} has a comma, which may separate decimals or thousands: write it like 1234.5`);
    }
    if (kinds.includes('boolean') && (TRUE.test(text) || FALSE.test(text))) return TRUE.test(text);
    if (kinds.includes('bytes') && HEX.test(text)) return Buffer.from(text.slice(2), 'hex').toString('base64');
    return given;
  }

  #child(type: ValueType, name: string): ValueType {
    const known = getOrInsert(this.#children, type, () => new Map());
    return getOrInsert(known, name, () => type.child(name));
  }
}

function takesText({ kinds }: ValueType): boolean {
  return kinds.length === 0 || kinds.includes('string');
}

/**
 * Whether converting JSON could change its meaning: quotes select a branch of a union, `0x68` is valid base64, and a
 * quoted decimal may be in Avro's own JSON encoding.
 */
function isLiteralInJson({ kinds }: ValueType): boolean {
  const others = new Set(kinds.filter((kind) => kind !== 'null'));
  return others.size > 1 || others.has('bytes') || others.has('decimal');
}

/** `Order ID` names the field `order_id` or `orderId`, unless it could name two. */
function fieldNameOf(column: string, { names }: ValueType): string {
  const folded = fold(column);
  const similar = new Set(names.filter((name) => fold(name) === folded));
  return similar.size === 1 ? [...similar][0]! : column;
}

function fold(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

/** pandas writes `1001.0` in a column of integers that has an empty cell. */
function integerOf({ text }: JsonNumber, path: string): JsonNumber {
  if (/e/i.test(text)) {
    const fix = 'format the column as a number without decimals, and save the file again';
    throw invalidValue(`${path} is in scientific notation, in which a spreadsheet drops digits: ${fix}`);
  }
  if (/^-?[1-9]\d{0,2}\.000$/.test(text)) {
    throw invalidValue(`${path} ends in .000, which may be decimals or thousands: write the integer without a point`);
  }
  return new JsonNumber(text.replace(/\.0+$/, ''));
}
