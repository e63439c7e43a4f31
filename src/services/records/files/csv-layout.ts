/** Finds the delimiter and the header row of a CSV file from its first lines. */
import { parse } from 'csv-parse/sync';

export interface CsvLayout {
  readonly delimiter: string;
  /** The line of the header row, from 1. The lines above it are ignored. */
  readonly headerLine: number;
  /** The lines above a header that was detected, without the empty ones. */
  readonly titleLines: readonly number[];
}

export interface CsvOptions {
  readonly delimiter?: string | undefined;
  readonly headerLine?: number | undefined;
  /** A cell that has this text without quotes is null. With a schema, the default is an empty cell. */
  readonly nullText?: string | undefined;
  /** Whether a schema will give the cells their types. */
  readonly hasSchema?: boolean | undefined;
  /** Reports what is skipped or named without the user having asked for it. */
  readonly onNote: (note: string) => void;
}

export const LINE_BREAKS = ['\r\n', '\n', '\r'];
export const HEADER_ADVICE = "set the header's line with --header-line, or csv.headerLine in an init file";

const DELIMITERS = [',', ';', '\t', '|'];
const SAMPLE_ROWS = 100;
const NUMBER = /^\s*[-+]?\d[\d.,]*\s*$/;

interface Candidate extends CsvLayout {
  readonly header: readonly string[];
  /** Whether the file is also valid as one column of text, such as lists of tags, with the header on line 1. */
  readonly mayBeOneColumn: boolean;
  /** The number of rows that have the most common number of cells, from the header on. */
  readonly fitting: number;
}

/**
 * The header is the first row that is no title. The delimiter is the one that gives the most rows the same number of
 * cells. Throws `SyntaxError` if the result would be a guess.
 */
export function csvLayout(sample: string, options: CsvOptions): CsvLayout {
  const delimiters = options.delimiter === undefined ? DELIMITERS : [options.delimiter];
  const [best, second] = delimiters
    .flatMap((delimiter) => candidateFor(sample, delimiter, options.headerLine) ?? [])
    .sort((a, b) => b.fitting - a.fitting || b.header.length - a.header.length);
  if (best === undefined) {
    // The file has a single column.
    return { delimiter: delimiters[0]!, headerLine: options.headerLine ?? 1, titleLines: [] };
  }

  if (second?.fitting === best.fitting && second.header.length === best.header.length) {
    const both = [best, second].map(({ delimiter }) => JSON.stringify(delimiter)).join(' or ');
    throw new SyntaxError(`the columns may be separated by ${both}: set --delimiter, or csv.delimiter in an init file`);
  }

  const looksLikeData = best.header.some((name) => NUMBER.test(name)) || best.titleLines.length > best.fitting;
  if (looksLikeData && options.headerLine === undefined) {
    throw new SyntaxError(`line ${best.headerLine} does not look like a header row: add one, or ${HEADER_ADVICE}`);
  }
  if (best.mayBeOneColumn && options.delimiter === undefined) {
    throw new SyntaxError(`line 1 may be a title, or the header of a single column: ${HEADER_ADVICE}`);
  }
  return best;
}

export function isFilled(cell: string): boolean {
  return cell.trim() !== '';
}

/** The number of lines that a row takes. A quoted cell can contain line breaks. */
export function linesOf(cells: readonly string[]): number {
  return cells.reduce((sum, cell) => sum + (cell.match(/\r\n?|\n/g)?.length ?? 0), 1);
}

/** Returns the text from the start of a line, or nothing if it has fewer lines. */
export function fromLine(text: string, line: number): string {
  const above = new RegExp(`^(?:[^\\r\\n]*(?:\\r\\n|\\r(?!\\n)|\\n)){${line - 1}}`).exec(text);
  return above === null ? '' : text.slice(above[0].length);
}

function candidateFor(sample: string, delimiter: string, givenLine: number | undefined): Candidate | undefined {
  const rows: string[][] = parse(fromLine(sample, givenLine ?? 1), {
    delimiter,
    record_delimiter: LINE_BREAKS,
    relax_column_count: true,
    // The sample can end within a quoted cell, and the delimiter may be the wrong one.
    relax_quotes: true,
    skip_records_with_error: true,
    to: SAMPLE_ROWS,
  });
  // A title fills one cell. So does the header `,price`, which pandas writes, but that cell is in the last column.
  const lastColumn = Math.max(1, ...rows.map((cells) => cells.findLastIndex(isFilled)));
  const at = rows.findIndex((cells) => cells.filter(isFilled).length > 1 || isFilled(cells[lastColumn] ?? ''));
  if (at < 0 || (at > 0 && givenLine !== undefined)) return undefined;

  let headerLine = givenLine ?? 1;
  const titleLines: number[] = [];
  const above = rows.slice(0, at);
  for (const cells of above) {
    if (cells.some(isFilled)) titleLines.push(headerLine);
    headerLine += linesOf(cells);
  }

  // A program that writes a single column puts a cell with a comma in quotes. Spreadsheets pad a title with delimiters.
  const hasBareTitle = at > 0 && titleLines.length === at && above.every((cells) => cells.length === 1);
  const split = rows.slice(at).filter((cells) => cells.length > 1);
  const byWidth = Map.groupBy(split, (cells) => cells.length);
  return {
    delimiter,
    headerLine,
    titleLines,
    header: rows[at]!,
    mayBeOneColumn: hasBareTitle && ';|'.includes(delimiter) && !rows.flat().some((cell) => NUMBER.test(cell)),
    fitting: Math.max(...[...byWidth.values()].map((same) => same.length)),
  };
}
