/**
 * Distinguishes binary data from text. Binary values often happen to be valid UTF-8, but they should still be displayed
 * as binary.
 */
import type { Data } from '../api/messages.ts';
import { isJsonDocument } from './json-text.ts';

/** Matches control characters, except for whitespace and the ANSI escape character that coloured logs use. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
const CONTROL = /[^\P{Cc}\t\n\r\u001b]/u;

export function isBinary(data: Data): boolean {
  return typeof data === 'string' ? CONTROL.test(data) : data !== null;
}

/** Whether most entries in a table column of message keys or values are binary data. */
export function areBinary(column: readonly Data[]): boolean {
  const given = column.filter((data) => data !== null && data !== '');
  return given.filter(isBinary).length > given.length / 2;
}

/**
 * Converts a string to bytes for display if it looks like binary data, or if most values in its table column are
 * binary. JSON is always displayed as text.
 */
export function asShown(data: Data, isAmongBinary: boolean): Data {
  if (typeof data !== 'string' || data === '') return data;
  if (!isBinary(data) && (!isAmongBinary || isJsonDocument(data))) return data;
  const bytes = new TextEncoder().encode(data);
  return { base64: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')) };
}
