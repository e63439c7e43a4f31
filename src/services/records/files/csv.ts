/** Reads CSV with a header row. Each row becomes a JSON object whose values are strings, so that `007` stays `007`. */
import { finished } from 'node:stream/promises';
import { CsvError, type InfoField, parse } from 'csv-parse';
import { InputDecoder } from '../../../common/platform/decode-text.ts';
import { abridged, count } from '../../../common/text/wording.ts';
import { type CsvOptions, csvLayout, fromLine, HEADER_ADVICE, isFilled, LINE_BREAKS, linesOf } from './csv-layout.ts';
import type { NumberedLines } from './lines.ts';

const SAMPLE_CHARACTERS = 64 * 1024;
const MAX_ROW_BYTES = 16 * 1024 * 1024;
/** MySQL writes these for null, and other programs only for text. */
const NULL_TEXTS = ['NULL', '\\N'];
const NEEDS_ESCAPE = /["\\\p{Cc}]/u;

/**
 * Yields the rows as JSON text, with the line on which each starts. Throws `EncodingError`, or a `SyntaxError` that names
 * the line.
 * @param name what an `EncodingError` calls the input
 */
export async function* csvRows(
  chunks: AsyncIterable<Buffer>,
  name: string,
  options: CsvOptions,
): AsyncGenerator<NumberedLines> {
  const decoder = new InputDecoder(name);
  let sample = '';
  let reader: RowReader | undefined;
  const read = (text: string, isLast: boolean): Promise<NumberedLines> | undefined => {
    if (reader !== undefined) return reader.read(text, isLast);

    sample += text;
    if (sample.length < SAMPLE_CHARACTERS && !isLast) return undefined;

    const { delimiter, headerLine, titleLines } = csvLayout(sample.slice(0, SAMPLE_CHARACTERS), options);
    for (const line of titleLines) options.onNote(`skipped line ${line} as a title. If it is none, ${HEADER_ADVICE}`);
    const table = fromLine(sample, headerLine);
    if (table === '' && headerLine > 1) throw new SyntaxError(`there is no header row on line ${headerLine}`);
    reader = new RowReader(delimiter, headerLine, hasPadding(table, delimiter), options);
    return reader.read(table, isLast);
  };

  for await (const chunk of chunks) {
    const rows = await read(decoder.text(chunk), false);
    if (rows !== undefined && rows.lines.length > 0) yield rows;
  }
  const rows = await read(decoder.text(Buffer.alloc(0), true), true)!;
  if (rows.lines.length > 0) yield rows;
}

/** Spaces belong to a cell, unless the header shows that they only align the columns, as in `id, name`. */
function hasPadding(table: string, delimiter: string): boolean {
  const [header = ''] = table.split(/[\r\n]/, 1);
  return header.replace(/"[^"]*"/g, '""').includes(`${delimiter} `);
}

interface Header {
  readonly line: number;
  readonly names: readonly string[];
  /** Each name as `,"name":`, or as empty text for a column without one. */
  readonly properties: string[];
}

class RowReader {
  readonly #parser: ReturnType<typeof parse>;
  readonly #options: CsvOptions;
  #line: number;
  #header: Header | undefined;
  #hasIndex = false;
  /** Which cells of the current row have no quotes. It stays empty if no cell can be null. */
  readonly #isBare: boolean[] = [];
  #rows: NumberedLines = { lines: [], numbers: [] };

  constructor(delimiter: string, firstLine: number, trim: boolean, options: CsvOptions) {
    const noteQuotes = (cell: string, { index, quoting }: InfoField): string => {
      this.#isBare[index] = !quoting;
      return cell;
    };
    this.#options = options;
    this.#line = firstLine;
    this.#parser = parse({
      delimiter,
      trim,
      record_delimiter: LINE_BREAKS,
      relax_column_count: true,
      max_record_size: MAX_ROW_BYTES,
      cast: (options.hasSchema === true || options.nullText !== undefined) && noteQuotes,
      on_record: (cells: string[]) => {
        const isPlain = !NEEDS_ESCAPE.test(cells.join(''));
        if (cells.some(isFilled)) this.#add(cells, isPlain);
        this.#line += isPlain ? 1 : linesOf(cells);
        return null;
      },
    });
    // `read` gets each error through its callback.
    this.#parser.on('error', () => {}).resume();
  }

  async read(text: string, isLast: boolean): Promise<NumberedLines> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#parser.write(text, (failure) => (failure ? reject(failure) : resolve()));
      });
      if (isLast) await finished(this.#parser.end());
    } catch (cause) {
      throw cause instanceof CsvError ? new SyntaxError(`line ${this.#line} ${problemOf(cause)}`, { cause }) : cause;
    }

    const rows = this.#rows;
    this.#rows = { lines: [], numbers: [] };
    return rows;
  }

  #add(cells: readonly string[], isPlain: boolean): void {
    if (this.#header === undefined) {
      const names = namesOf(cells, this.#line);
      this.#header = { line: this.#line, names, properties: names.map((name) => name && `,${JSON.stringify(name)}:`) };
      return;
    }

    const { line, names, properties } = this.#header;
    // Files that were concatenated repeat their header. In a single column, its name is as likely to be a value.
    const isHeader = cells.length >= names.length && cells.every((cell, at) => cell.trim() === (names[at] ?? ''));
    if (isHeader && names.length > 1) {
      this.#options.onNote(`skipped line ${this.#line}, which repeats the header`);
      return;
    }

    // An empty column is skipped, so the first value shows that this one is an index.
    if (names[0] === '' && !this.#hasIndex && isFilled(cells[0]!)) this.#addIndex(cells[0]!, this.#header);
    const unnamed = cells.findIndex((cell, at) => at > 0 && !names[at] && isFilled(cell));
    if (unnamed >= 0 || cells.length < names.length) {
      const problem =
        unnamed >= 0
          ? `has a value in column ${unnamed + 1}, which has no name in the header on line ${line}`
          : `has ${count(cells.length, 'cell')}, but the header on line ${line} has ${names.length}`;
      throw new SyntaxError(`line ${this.#line} ${problem}: correct the file, or ${HEADER_ADVICE}`);
    }

    let json = '';
    for (let at = 0; at < properties.length; at++) {
      const cell = cells[at]!;
      if (properties[at] === '') continue;
      const isNull = this.#isBare[at] === true && this.#isNull(cell, names[at]!);
      json += properties[at]! + (isNull ? 'null' : isPlain ? `"${cell}"` : JSON.stringify(cell));
    }
    this.#rows.lines.push(Buffer.from(`{${json.slice(1)}}`));
    this.#rows.numbers.push(this.#line);
  }

  /** pandas and R write their index in a first column without a name. A schema has no field for mere row numbers. */
  #addIndex(first: string, { names, properties }: Header): void {
    this.#hasIndex = true;
    const isLeftOut = this.#options.hasSchema === true && /^\d+$/.test(first);
    const name = names.includes('index') ? 'level_0' : 'index';
    if (!isLeftOut) properties[0] = `,"${name}":`;
    const action = isLeftOut ? 'skipped as row numbers' : `loaded as "${name}"`;
    this.#options.onNote(`column 1 has no name, and is ${action}. To change that, name it in the header`);
  }

  #isNull(cell: string, column: string): boolean {
    const { nullText } = this.#options;
    if (nullText !== undefined || !NULL_TEXTS.includes(cell)) return cell === (nullText ?? '');
    const fix = `set --null-text, or csv.nullText in an init file, to '${cell}' for null or to '' for text`;
    throw new SyntaxError(
      `line ${this.#line} has ${cell} in the column ${abridged(column)}, which may be null or text: ${fix}`,
    );
  }
}

/** Returns the names up to the last column that has one. Spreadsheets can export empty columns after it. */
function namesOf(cells: readonly string[], line: number): string[] {
  const names = cells.slice(0, cells.findLastIndex(isFilled) + 1).map((cell) => cell.trim());
  const seen = new Set<string>();
  for (const name of names.filter(isFilled)) {
    if (seen.has(name)) {
      throw new SyntaxError(`line ${line} names the column ${abridged(name)} twice: rename one, or ${HEADER_ADVICE}`);
    }
    seen.add(name);
  }
  return names;
}

/** The library's own messages quote the record's content. */
function problemOf({ code }: CsvError): string {
  if (code === 'CSV_MAX_RECORD_SIZE') {
    return `starts a row of more than ${MAX_ROW_BYTES} bytes: check its quotes and line breaks`;
  }
  const what = code === 'CSV_QUOTE_NOT_CLOSED' ? 'a quote that is never closed' : 'a misplaced quote';
  return `has ${what}: put the whole cell in quotes, and write "" for a quote within it`;
}
