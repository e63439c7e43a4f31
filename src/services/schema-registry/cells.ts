/**
 * Gives the cells of a CSV row, which are all text, the types that a schema declares. A cell is converted if it can mean
 * only one value of its field, and is refused otherwise.
 */
import { type Message, toBytes } from '../../client/messages.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { TimeCells } from './cell-times.ts';
import { invalidValue } from './errors.ts';
import type { CellType, RowType } from './formats/format.ts';
import { type JsonMap, JsonNumber, type JsonTree, looseNumber, parseValue, printJson } from './formats/json-tree.ts';
import { exactText } from './formats/scalars.ts';

export interface CellOptions {
  /** The column that the keys were taken from. */
  readonly keyField?: string | undefined;
  /** The text that the reader has replaced with null. Default: an empty cell. */
  readonly nullText?: string | undefined;
  /** The time zone of the timestamps that have none. */
  readonly timeZone?: string | undefined;
}

const TRUE = /^(?:true|t|yes|y|1)$/i;
const FALSE = /^(?:false|f|no|n|0)$/i;
/** PostgreSQL prints bytes as `\x6869`, and MySQL as `0x6869`. */
const HEX = /^[\\0]x(?:[\da-f]{2})*$/i;

export class CellConverter {
  readonly #key: RowType | undefined;
  readonly #value: RowType | undefined;
  readonly #options: CellOptions;
  readonly #times: TimeCells;
  readonly #fields = new Map<RowType, Map<string, Field | undefined>>();

  /** Throws if the time zone is unknown. */
  constructor(key: RowType | undefined, value: RowType | undefined, options: CellOptions) {
    this.#key = key;
    this.#value = value;
    this.#options = options;
    this.#times = new TimeCells(options.timeZone);
  }

  /** Converts the row. A key that was taken from one of its cells follows, so that the ID `1001.0` gives the key `1001`. */
  withTypedValue(message: Message): Message {
    const type = this.#value;
    const row = type && jsonOf(message, 'value');
    if (type === undefined || row === undefined) return message;

    const value = printJson(this.#row(row, type));
    const key = row instanceof Map ? this.#keyOf(message, row, type) : undefined;
    return key === undefined ? { ...message, value } : { ...message, key, value };
  }

  withTypedKey(message: Message): Message {
    const type = this.#key;
    const key = type && jsonOf(message, 'key');
    return type === undefined || key === undefined ? message : { ...message, key: printJson(this.#row(key, type)) };
  }

  #keyOf(message: Message, row: JsonMap, type: RowType): string | undefined {
    const { keyField } = this.#options;
    if (keyField === undefined) return undefined;
    const isNamed = (name: string): boolean => name.toLowerCase() === keyField.toLowerCase();
    const column = row.has(keyField) ? keyField : [...row.keys()].find(isNamed);
    const cell = column && row.get(column);
    const field = column && this.#fieldOf(column, type);
    if (!field || typeof cell !== 'string') return undefined;

    const asKey = (text: string): string => (this.#key === undefined ? text : JSON.stringify(text));
    // The records that an init file lists beside its CSV file have their own keys.
    if (toBytes('key', message.key)?.toString() !== asKey(cell)) return undefined;
    const typed = this.#cell(cell, field.type, column) ?? cell;
    return asKey(typeof typed === 'string' ? typed : printJson(typed));
  }

  #row(row: JsonTree, type: RowType): JsonTree {
    if (!(row instanceof Map)) return this.#cell(row, type.whole, 'it') ?? null;

    const typed: JsonMap = new Map();
    const columns = new Map<string, string>();
    for (const [column, cell] of row) {
      const field = this.#fieldOf(column, type);
      // Beside the column `id`, the column `ID` is something else.
      const isField = field !== undefined && (field.name === column || !row.has(field.name));
      const name = isField ? field.name : column;
      if (columns.has(name)) throw invalidValue(`the columns ${columns.get(name)} and ${column} both match ${name}`);
      columns.set(name, column);

      const value = this.#cell(cell, isField ? field.type : TEXT, column);
      if (value !== undefined) typed.set(name, value);
    }
    return typed;
  }

  #fieldOf(column: string, type: RowType): Field | undefined {
    const known = getOrInsert(this.#fields, type, () => new Map());
    if (!known.has(column)) known.set(column, findField(column, type));
    return known.get(column);
  }

  /** Returns undefined for an empty cell that is left out, so that the field's default applies. */
  #cell(cell: JsonTree, type: CellType, column: string): JsonTree | undefined {
    const { kinds } = type;
    // In a field that cannot be null, an empty cell is just empty.
    const given = cell === null && !this.#options.nullText && !kinds.includes('null') ? '' : cell;
    if (typeof given !== 'string' || kinds.includes('string')) return given;

    const text = given.trim();
    if (text === '') return kinds.includes('null') ? null : undefined;
    if (type.time !== undefined) return this.#times.convert(text, type.time, column);

    const isNumeric = kinds.includes('number') || kinds.includes('integer');
    const number = isNumeric ? looseNumber(text) : undefined;
    if (number !== undefined) return kinds.includes('number') ? number : integerOf(number, column);
    if (isNumeric && /\d,\d/.test(text)) {
      throw invalidValue(`${column} has a comma, which may separate decimals or thousands: write it like 1234.5`);
    }
    if (kinds.includes('boolean') && (TRUE.test(text) || FALSE.test(text))) return TRUE.test(text);
    if (kinds.includes('bytes') && HEX.test(text)) return Buffer.from(text.slice(2), 'hex').toString('base64');
    // The encoder reports a cell that does not fit.
    return text;
  }
}

interface Field {
  readonly name: string;
  readonly type: CellType;
}

const TEXT: CellType = { kinds: ['string'] };

/** `Order ID` names the field `order_id` or `orderId`, unless it could name two. */
function findField(column: string, { fields }: RowType): Field | undefined {
  const exact = fields.find(({ names }) => names.includes(column));
  if (exact !== undefined) return { name: column, type: exact.type };

  const folded = fold(column);
  const [similar, second] = fields.filter(({ names }) => names.some((name) => fold(name) === folded));
  return similar === undefined || second !== undefined ? undefined : { name: similar.names[0]!, type: similar.type };
}

function fold(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

/** pandas writes `1001.0` in a column of integers that has an empty cell. */
function integerOf({ text }: JsonNumber, column: string): JsonNumber {
  if (/e/i.test(text)) {
    const fix = 'format the column as a number without decimals, and save the file again';
    throw invalidValue(`${column} is in scientific notation, in which a spreadsheet drops digits: ${fix}`);
  }
  if (/^-?[1-9]\d{0,2}\.000$/.test(text)) {
    throw invalidValue(`${column} ends in .000, which may be decimals or thousands: write the integer without a point`);
  }
  return new JsonNumber(text.replace(/\.0+$/, ''));
}

/** Returns undefined if there is nothing to convert. The encoder reports text that is not JSON. */
function jsonOf(message: Message, part: 'key' | 'value'): JsonTree | undefined {
  const bytes = toBytes(part, message[part]);
  try {
    return bytes === null ? undefined : parseValue(exactText(bytes));
  } catch {
    return undefined;
  }
}
