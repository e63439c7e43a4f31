/**
 * The values to which an `ignore` entry is limited, as in `state.3 = 1000..10000` or `value.by = worker-*|nobody`. Each
 * alternative is a range of numbers, or a text in which `*` is a word with a digit, a UUID or a timestamp.
 */
import { replaceTokens } from './generated.ts';

/** A field with more kinds of texts, or with other characters, holds free text. No list would be complete. */
const MAX_TEXTS = 5;
const SHORT_TEXT = /^[\p{L}*_.:/@+-][\p{L}*_.:/@+ -]{0,39}$/u;

/** Describes some values, with room for others like them. Returns undefined if that would exclude nothing useful. */
export function describeValues(values: readonly string[]): string | undefined {
  const numbers = values.filter(isNumber).map(Number);
  const texts = [...new Set(values.filter((text) => !isNumber(text)).map(patternOf))].sort();
  const isFreeText = texts.length > MAX_TEXTS || !texts.every((text) => SHORT_TEXT.test(text));
  if (values.length === 0 || isFreeText || texts.join() === 'false,true') return undefined;

  // A negative number often means "never" or "unknown", so it does not extend the range of the others.
  const bySign = [numbers.filter((number) => number < 0), numbers.filter((number) => number >= 0)];
  return [...bySign.filter(({ length }) => length > 0).map(rangeOf), ...texts].join('|');
}

export function isAllowed(value: string, allowed: string): boolean {
  return allowed.split('|').some((alternative) => {
    const bounds = alternative.split('..');
    if (bounds.length !== 2 || !bounds.every(isNumber)) return [value, patternOf(value)].includes(alternative.trim());
    return isNumber(value) && Number(bounds[0]) <= Number(value) && Number(value) <= Number(bounds[1]);
  });
}

/**
 * A few runs show only the order of magnitude, so the bounds are the powers of ten beyond half the smallest and twice the
 * largest number. All numbers have the same sign.
 */
function rangeOf(numbers: readonly number[]): string {
  const sizes = numbers.map(Math.abs).sort((a, b) => a - b);
  const smallest = sizes[0]!;
  const largest = sizes.at(-1)!;
  if (smallest === largest && numbers[0]! <= 0) return String(numbers[0]);

  const low = smallest < 2 ? 0 : 10 ** Math.floor(Math.log10(smallest / 2));
  const high = 10 ** Math.max(0, Math.ceil(Math.log10(2 * largest)));
  return numbers[0]! < 0 ? `${-high}..${-low}` : `${low}..${high}`;
}

function patternOf(text: string): string {
  return replaceTokens(text, (token) => (token.kind === 'word' ? token.text : '*')).replace(/[\p{L}\d]+/gu, (word) =>
    /\d/.test(word) ? '*' : word,
  );
}

function isNumber(text: string): boolean {
  return /^-?\d+(\.\d+)?(e[+-]\d+)?$/.test(text.trim());
}
