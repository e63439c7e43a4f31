/** Formats messages for download. */
import type { Data, Message } from '../api/messages.ts';
import { isoTime } from './times.ts';

/** RFC 4180 CSV. The byte order mark makes spreadsheets read it as UTF-8. */
export function csv(messages: readonly Message[], isFirstPage = true): string {
  const rows = messages.map(({ timestamp, partition, offset, key, value, headers }) => [
    isoTime(timestamp),
    String(partition),
    String(offset),
    textOf(key),
    textOf(value),
    Object.keys(headers).length === 0 ? '' : JSON.stringify(headers),
  ]);
  const heading = isFirstPage ? '\ufefftime,partition,offset,key,value,headers\r\n' : '';
  return heading + rows.map((cells) => `${cells.map(cellOf).join(',')}\r\n`).join('');
}

function textOf(data: Data): string {
  return data === null ? '' : typeof data === 'string' ? data : JSON.stringify(data);
}

export const FORMULA_NOTE =
  "In CSV, text that starts with =, +, - or @ gets a leading ', so that spreadsheets do not run it as a formula. JSON lines has the exact text.";

/** Whether `csv` changes the key or the value of the message. */
export function hasFormula({ key, value }: Message): boolean {
  return isFormula(textOf(key)) || isFormula(textOf(value));
}

function isFormula(text: string): boolean {
  return /^[=+\-@\t\r]/.test(text) && Number.isNaN(Number(text));
}

/** Prevents CSV injection: spreadsheets evaluate any cell that looks like a formula. */
function cellOf(text: string): string {
  const harmless = isFormula(text) ? `'${text}` : text;
  return /[",;\r\n]/.test(harmless) ? `"${harmless.replaceAll('"', '""')}"` : harmless;
}
