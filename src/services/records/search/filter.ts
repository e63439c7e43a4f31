import { KafkaError } from '../../../../protocol/errors.ts';
import { compileRe2, Re2Error } from '../../../common/patterns/re2.ts';
import { hasShortEscape, ignoresShortEscapes } from './escapes.ts';
import { compareNumbers, isJsonNumber } from './numbers.ts';
import { type Content, type Scalar, SearchedMessage } from './searched-message.ts';
import { type Criterion, parseTerms, type Term } from './terms.ts';
import { compareTimes, timeOf } from './times.ts';

const MAX_TERMS = 20;
/** The maximum number of regular expressions per search. Each one needs a cache of several megabytes. */
const MAX_PATTERNS = 4;
/** These limits bound the work per byte of the prefilters, which run on the event loop. */
const MAX_CLUES = 3;
const MAX_CLUE_LENGTH = 16;
/** Batches are scanned in chunks of this size, because V8 allocates and frees larger strings much more slowly. */
const CHUNK_BYTES = 32 * 1024;
/** The dotted capital I and the Kelvin sign become `i` and `k` in lowercase. This finds them as text, bytes or escapes. */
const ASCII_IN_LOWERCASE = /\u0130|\u212a|\xc4\xb0|\xe2\x84\xaa|\\u0130|\\u212a/;
const WORD_CHARACTER = /[\p{L}\p{M}\p{N}]/u;
/** Between two word characters, these join the parts of a name or an address: `partially-paid`, `ann@example.com`. */
const NAME_JOINERS = '-.@+';
/** In a field, paths and composite IDs are not split either: `orders/7`, `user:7`. */
const FIELD_JOINERS = `${NAME_JOINERS}/:`;
const EMAIL_ADDRESS = /^[^\s@]+@[^\s@.]+\.[^\s@]+$/;

type Test = (message: SearchedMessage) => boolean;

interface ScalarTest {
  readonly isWanted: (found: Scalar) => boolean;
  /** Whether the result for this number could depend on digits that a double does not have. */
  readonly needsDigits: (found: number) => boolean;
}

/**
 * Returns a predicate that tests whether a message matches all search terms. A broker must call it in the sandbox.
 * @param onTooLarge called once for each message whose fields cannot be searched, because its JSON is too large
 * @throws INVALID_REQUEST if the search is too large or has an invalid regular expression
 */
export function filterOf(search: string, onTooLarge?: () => void): (content: Content) => boolean {
  const tests = termsOf(search).map((term) => ({ test: testOf(term), isExcluded: term.isExcluded }));
  return (content) => {
    const message = new SearchedMessage(content);
    const isMatch = tests.every(({ test, isExcluded }) => test(message) !== isExcluded);
    if (message.isTooLarge) onTooLarge?.();
    return isMatch;
  };
}

/**
 * Returns a prefilter that tests whether uncompressed batches could contain a match. This is several times faster than
 * checking each message.
 */
export function batchFilterOf(search: string): (batches: Buffer) => boolean {
  const clues = cluesOf(search);
  return (batches) => {
    let missing = clues;
    for (let at = 0; at < batches.length && missing.length > 0; at += CHUNK_BYTES) {
      // The chunks overlap, so that a clue on a boundary is found.
      const text = batches.toString('latin1', at, at + CHUNK_BYTES + MAX_CLUE_LENGTH);
      missing = missing.filter((clue) => !clue.test(text));
    }
    return missing.length === 0;
  };
}

/** Returns a prefilter that rules out most messages without parsing them. It is safe to call outside the sandbox. */
export function messageFilterOf(search: string): (content: Content) => boolean {
  const clues = cluesOf(search);
  return (content) => clues.every((clue) => content.some((text) => typeof text === 'string' && clue.test(text)));
}

/** Returns patterns that occur in every match. Each finds a term's clue, or another way to write one of its characters. */
function cluesOf(search: string): RegExp[] {
  const longestFirst = termsOf(search)
    .map((term) => clueOf(term).slice(-MAX_CLUE_LENGTH))
    .filter((clue) => clue !== '')
    .sort((a, b) => b.length - a.length);
  return longestFirst.slice(0, MAX_CLUES).map((clue) => {
    const codes = Array.from(new Set(clue + clue.toUpperCase()), (each) => each.charCodeAt(0).toString(16));
    const forms = [clue.replace(/\W/g, '\\$&'), String.raw`\\u00(?:${codes.join('|')})`];
    if (/[ik]/.test(clue)) forms.push(ASCII_IN_LOWERCASE.source);
    return new RegExp(forms.join('|'), 'i');
  });
}

function termsOf(search: string): Term[] {
  const terms = parseTerms(search);
  if (terms.length > MAX_TERMS || terms.filter(({ wanted }) => wanted.kind === 'pattern').length > MAX_PATTERNS) {
    const most = `${MAX_TERMS} terms and ${MAX_PATTERNS} regular expressions`;
    throw new KafkaError('INVALID_REQUEST', `a search can have at most ${most}. To find a long text, put it in quotes`);
  }
  return terms;
}

/**
 * Returns a part of the text that the term looks for. It has only printable ASCII characters, without the three that JSON
 * can escape with a backslash alone.
 */
function clueOf({ isExcluded, field, wanted }: Term): string {
  if (isExcluded || wanted.kind !== 'text') return '';
  const text = wanted.text.toLowerCase();
  // These values can match without appearing literally in the batch: `null` matches a missing key, and the same number
  // can be written in several ways.
  if (field !== undefined && (text === 'null' || isJsonNumber(text))) return '';
  return text.split(/[^ -~]|["\\/]/).reduce((longest, run) => (run.length > longest.length ? run : longest));
}

function testOf({ field, wanted, written, words }: Term): Test {
  if (wanted.kind === 'pattern') {
    const pattern = compiled(wanted.source, wanted.ignoresCase);
    const isWanted = (found: Scalar): boolean => pattern.test(String(found));
    if (field === undefined) return patternTest(wanted.source, isWanted);
    return fieldTest(field, { isWanted, needsDigits: (found) => Math.abs(found) > Number.MAX_SAFE_INTEGER });
  }
  if (field === undefined) return plainTest(wanted.kind === 'text' ? wanted.text : written);

  const isInField = fieldTest(field, scalarTest(wanted));
  // Also match the whole term as plain text, because terms such as `urn:order:7` and `https://…` only look like field
  // filters, and messages are not always JSON.
  const textTests = words.length > 0 ? words.map(plainTest) : [wordsTest(written.toLowerCase())];
  return (message) => isInField(message) || textTests.every((test) => test(message));
}

function plainTest(written: string): Test {
  const text = written.toLowerCase();
  return EMAIL_ADDRESS.test(text) ? wordsTest(text) : textTest(text);
}

function patternTest(source: string, matches: (text: string) => boolean): Test {
  const isInDecoded: Test = (message) => message.texts.some(matches);
  return ignoresShortEscapes(source) ? (message) => message.mayMatch(matches) && isInDecoded(message) : isInDecoded;
}

function textTest(text: string): Test {
  const isInDecoded: Test = (message) => message.lowerTexts.some((each) => each.includes(text));
  return hasShortEscape(text) ? isInDecoded : (message) => message.containsAsStored(text) ?? isInDecoded(message);
}

function wordsTest(words: string): Test {
  const contains = textTest(words);
  return (message) => contains(message) && message.lowerTexts.some((text) => hasWords(text, words, NAME_JOINERS));
}

function fieldTest(field: string, { isWanted, needsDigits }: ScalarTest): Test {
  const test: Test = (message) => {
    for (const each of message.field(field)) {
      // Parsing has rounded the numbers. It is slow to keep their digits, so do that only if they could matter.
      if (typeof each === 'number' && needsDigits(each) && message.exact !== message) return test(message.exact);
      if (isWanted(each)) return true;
    }
    return false;
  };
  return test;
}

function compiled(source: string, ignoresCase: boolean) {
  try {
    return compileRe2(ignoresCase ? `(?i)${source}` : source);
  } catch (cause) {
    if (!(cause instanceof Re2Error)) throw cause;
    throw new KafkaError(
      'INVALID_REQUEST',
      `/${source}/ cannot be used as a regular expression (RE2): ${cause.description}. To find this text, put it in quotes`,
    );
  }
}

function scalarTest(wanted: Exclude<Criterion, { kind: 'pattern' }>): ScalarTest {
  const text = wanted.kind === 'text' ? wanted.text.toLowerCase() : wanted.bound;
  const number = Number(text);
  const needsDigits = (found: number): boolean => found === number;

  if (wanted.kind === 'comparison') {
    const { operator } = wanted;
    const compare = comparerOf(wanted.bound);
    const isWanted = (found: Scalar): boolean => {
      const order = compare(found);
      if (order === undefined) return false;
      return order === 0 ? operator.endsWith('=') : order > 0 === operator.startsWith('>');
    };
    return { isWanted, needsDigits };
  }

  const wantsNumber = isJsonNumber(text);
  const wantsDate = timeOf(text)?.hasTime === false;
  const isWanted = (found: Scalar): boolean => {
    // JSON represents decimals and 64-bit integers as strings. As text, `5` would be a word of `5.99` and of `-5`.
    if (typeof found === 'number' || (typeof found === 'string' && isJsonNumber(found))) {
      return wantsNumber && Number(found) === number && compareNumbers(found, text) === 0;
    }
    if (wantsDate && String(found).startsWith(`${text}T`)) return true;
    return hasWords(String(found).toLowerCase(), text, FIELD_JOINERS);
  };
  return { isWanted, needsDigits };
}

/** Returns a function that compares a value with a number or a time. It gives undefined for a value of another kind. */
export function comparerOf(bound: string): (found: Scalar) => number | undefined {
  if (!Number.isNaN(Number(bound))) return (found) => (isNumeric(found) ? compareNumbers(found, bound) : undefined);

  const wanted = timeOf(bound);
  return (found) => {
    const time = typeof found === 'string' ? timeOf(found) : undefined;
    return time && wanted && compareTimes(time, wanted);
  };
}

function isNumeric(value: Scalar): value is string | number {
  return typeof value === 'string' ? value.trim() !== '' && Number.isFinite(Number(value)) : typeof value === 'number';
}

/** Whether the text contains `words` at word boundaries: `paid` matches `it was paid.`, but not `unpaid` or `not_paid`. */
function hasWords(text: string, words: string, joiners: string): boolean {
  if (words === '') return text === '';
  const continues = (edge: number, step: 1 | -1): boolean =>
    isOfWord(text, edge) &&
    (isOfWord(text, edge + step) || (isOfWord(text, edge + 2 * step) && joiners.includes(text.charAt(edge + step))));
  for (let at = text.indexOf(words); at >= 0; at = text.indexOf(words, at + words.length)) {
    if (!continues(at, -1) && !continues(at + words.length - 1, 1)) return true;
  }
  return false;
}

/**
 * Whether the character at `at` in the lowercase text is a word character. ASCII takes a fast path, since a value can
 * have a million positions to check.
 */
function isOfWord(text: string, at: number): boolean {
  const character = text.charAt(at);
  if (character > '~') return WORD_CHARACTER.test(character);
  return (character >= 'a' && character <= 'z') || (character >= '0' && character <= '9') || character === '_';
}
