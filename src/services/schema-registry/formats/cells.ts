/** Gives the cells of a CSV row, which are all text, the types that a schema declares. */
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ParsedSchema } from './format.ts';
import { JsonNumber, type JsonTree, parseValue, printJson } from './json-tree.ts';

const NUMBER = /^(?:\+|(-))?(?=\.?\d)(\d*)((?:\.\d+)?(?:e[-+]?\d+)?)$/i;

/**
 * Returns a function that converts the JSON text of a row, or of one cell that serves as a key. A cell that does not fit
 * its type stays text, so that the encoder reports it.
 */
export function cellConverter(schema: ParsedSchema, message: string | undefined): (text: string) => string {
  const known = new Map<string | undefined, readonly string[]>();
  const typesOf = (field?: string) => getOrInsert(known, field, () => schema.cellTypes(field, message));
  return (text) => withTypedCells(text, typesOf);
}

function withTypedCells(text: string, typesOf: (field?: string) => readonly string[]): string {
  const row = parseValue(text);
  if (!(row instanceof Map)) return printJson(typed(row, typesOf()) ?? null);

  for (const [name, cell] of row) {
    const value = typed(cell, typesOf(name));
    if (value === undefined) row.delete(name);
    else row.set(name, value);
  }
  return printJson(row);
}

/** Returns undefined for an empty cell that is left out, so that the field's default applies. */
function typed(cell: JsonTree, types: readonly string[]): JsonTree | undefined {
  if (typeof cell !== 'string') return cell;
  if (cell === '' && types.includes('null')) return null;
  if (types.includes('string')) return cell;
  if (cell === '') return undefined;
  if (types.includes('boolean') && /^(?:true|false)$/i.test(cell)) return cell.toLowerCase() === 'true';
  return (types.includes('number') ? numberOf(cell) : undefined) ?? cell;
}

/** Spreadsheets and databases also write `03`, `+1` and `.5`, which JSON does not allow. */
function numberOf(cell: string): JsonNumber | undefined {
  const [, sign = '', whole, rest] = NUMBER.exec(cell) ?? [];
  return whole === undefined ? undefined : new JsonNumber(`${sign}${whole.replace(/^0+/, '') || '0'}${rest}`);
}
