import { styleText } from 'node:util';
import type { Advice } from '../../../protocol/samsa/advice.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { printable, printableLine } from '../../common/platform/printable.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { commandLines, type Invocation, withRunnableCommands } from '../../common/text/advice.ts';

export interface OutputStream {
  readonly isTTY?: boolean;
  hasColors?(): boolean;
  /** `done` is called once the write has completed or failed. */
  write(text: string | Uint8Array, done?: (failure?: Error | null) => void): unknown;
}

export type Cell = string | number | boolean | null;
export type Row = Readonly<Record<string, Cell>>;
type Style = Parameters<typeof styleText>[0];

const MARKS = { ok: ['green', '✓'], note: ['cyan', 'i'], warning: ['yellow', '!'], problem: ['red', '✗'] } as const;

/** Prints results as aligned columns (coloured on a terminal) or as JSON. Control characters are escaped. */
export class Output {
  readonly isJson: boolean;
  readonly #stream: OutputStream;
  readonly #invocation: Invocation;
  readonly #hasColors: boolean;
  /**
   * A placeholder for the ESC character in this class's own colour codes, so that `line` does not escape them. It is
   * random, so that the data being printed cannot imitate it.
   */
  readonly #ownEscape = systemRandom.bytes(16).toString('hex');

  constructor(stream: OutputStream, isJson: boolean, invocation: Invocation = { env: {} }) {
    this.#invocation = invocation;
    this.#stream = stream;
    this.isJson = isJson;
    this.#hasColors = !isJson && stream.isTTY === true && (stream.hasColors?.() ?? false);
  }

  /** Returns `text` in colour if the terminal supports it. The result must be printed with `line`. */
  style(style: Style, text: string): string {
    return this.#hasColors ? styleText(style, printableLine(text)).replaceAll('\x1b', this.#ownEscape) : text;
  }

  /** Prints a line, except in JSON mode. */
  line(text = ''): void {
    if (!this.isJson) this.#stream.write(`${printableLine(text).replaceAll(this.#ownEscape, '\x1b')}\n`);
  }

  /**
   * Prints a diagnostic finding with its status symbol, advice and commands, except in JSON mode. A finding that is a
   * consequence of another one is indented.
   */
  finding(finding: Finding | ApplicationFinding): void {
    const { status, text, advice } = finding;
    const [color, mark] = MARKS[status];
    const indent = 'isConsequence' in finding && finding.isConsequence === true ? '    ' : '';
    this.line(`${indent}${this.style(color, mark)} ${text}${'code' in finding ? ` [${finding.code}]` : ''}`);
    if (advice !== undefined) this.line(`${indent}  → ${advice}`);
    for (const line of commandLines(withRunnableCommands(finding, this.#invocation))) {
      this.line(`${indent}    ${line}`);
    }
  }

  /** Returns findings for `json`, with the same command lines that `finding` prints. */
  runnable<F extends Partial<Advice>>(findings: readonly F[]): F[] {
    return findings.map((each) => withRunnableCommands(each, this.#invocation));
  }

  /** Prints a value as JSON. Does nothing outside JSON mode. */
  json(value: unknown): void {
    if (this.isJson) this.#stream.write(`${printable(JSON.stringify(value, null, 2))}\n`);
  }

  /**
   * Writes bytes to standard output, whether in text or JSON mode. Control characters are escaped only if the output is
   * a terminal. Resolves to false if standard output has been closed.
   */
  raw(bytes: string | Uint8Array): Promise<boolean> {
    const shown = this.#stream.isTTY === true ? printable(Buffer.from(bytes).toString()) : bytes;
    return new Promise((resolve) => {
      this.#stream.write(shown, (failure) => resolve(failure === undefined || failure === null));
    });
  }

  /** Prints a table with a header row and right-aligned numbers, or an array of objects in JSON mode. */
  table(rows: readonly Row[], columns: readonly string[]): void {
    if (this.isJson) {
      this.json(rows);
      return;
    }
    const text = (cell: Cell | undefined): string =>
      cell === null || cell === undefined ? '-' : printableLine(String(cell));
    const widths = columns.map((column) => Math.max(column.length, ...rows.map((row) => text(row[column]).length)));
    const isNumeric = columns.map((column) => rows.every((row) => typeof row[column] !== 'string'));
    const format = (cells: readonly string[]): string =>
      cells
        .map((cell, at) => (isNumeric[at] ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!)))
        .join('  ')
        .trimEnd();
    this.line(this.style('bold', format(columns.map((column) => column.toUpperCase()))));
    for (const row of rows) this.line(format(columns.map((column) => text(row[column]))));
  }
}

/**
 * Returns a comparator that sorts rows by the given column. Values are compared bytewise, so that the order does not
 * depend on the locale.
 */
export function byText<K extends string>(column: K) {
  return (a: Readonly<Record<K, unknown>>, b: Readonly<Record<K, unknown>>): number => {
    const x = String(a[column]);
    const y = String(b[column]);
    return x < y ? -1 : x > y ? 1 : 0;
  };
}
