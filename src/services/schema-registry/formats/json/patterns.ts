/**
 * Matches JSON Schema regular expressions without backtracking. RE2 handles most patterns. Those that it does not
 * support, such as lookarounds, are evaluated here: each part of the pattern maps a set of start positions to a set of
 * end positions. JavaScript's regex engine must never run a whole pattern, even in the sandbox, because its compiler
 * cannot be interrupted, can take exponential time, and crashes the process if its stack overflows (ADR 0076).
 */
import { compileRe2 } from '../../../../common/patterns/re2.ts';
import { MAX_DEPTH } from '../format.ts';

type Pattern = (text: string) => boolean;
type Positions = ReadonlySet<number>;
type Part = (starts: Positions, text: string) => Positions;

const TOKEN =
  /\\(?:[pPu]\{[^}]*\}|u[dD][89abAB]\w\w\\u\w{4}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[a-zA-Z]|.)|\[(?:\\.|[^\\\]])*\]|\((?:\?(?:[:=!]|<[=!]|<[^>]*>))?|(?:[*+?]|\{\d+(?:,\d*)?\})\??|./gsu;
const QUANTIFIER = /^(?:[*+?]|\{(\d+)(,?)(\d*)\})/;
const BACKREFERENCE = /^\\[1-9k]/;
const MAX_LENGTH = 10_000;

/** Compiles a pattern. Returns undefined if the pattern is invalid, is too long, or contains a backreference. */
export function patternOf(source: string): Pattern | undefined {
  const linear = unlessInvalid(() => compileRe2(source));
  if (linear !== undefined) return (text) => linear.matcher(text).find();
  if (source.length > MAX_LENGTH) return undefined;
  // Try Unicode mode first, and fall back to non-Unicode mode for unnecessary escapes such as `\_`, which Java allows
  // but Unicode mode rejects.
  const flags = ['uy', 'y'].find((each) => unlessInvalid(() => new RegExp(source, each)));
  const tokens = source.match(TOKEN) ?? [];
  if (flags === undefined || tokens.some((each) => BACKREFERENCE.test(each))) return undefined;
  const whole = unlessInvalid(() => alternatives(tokens.reverse(), flags, 0));
  return whole && ((text) => whole(everywhere(text), text).size > 0);
}

/** Consumes a group's tokens, including its closing parenthesis. `tokens` is in reverse order. */
function alternatives(tokens: string[], flags: string, depth: number): Part {
  if (depth > MAX_DEPTH) throw new SyntaxError('the pattern is nested too deeply');
  const branches: Part[][] = [[]];
  for (let token = tokens.pop(); token !== undefined && token !== ')'; token = tokens.pop()) {
    const parts = branches.at(-1)!;
    if (token === '|') branches.push([]);
    else if (QUANTIFIER.test(token)) parts.push(repeated(parts.pop()!, token));
    else if (token.startsWith('(')) parts.push(group(alternatives(tokens, flags, depth + 1), token));
    else parts.push(atom(new RegExp(token, flags)));
  }
  return (starts, text) => {
    return new Set(branches.flatMap((parts) => [...parts.reduce((at, part) => part(at, text), starts)]));
  };
}

/** Builds a pattern part that matches a single character or an assertion such as `^`. */
function atom(sticky: RegExp): Part {
  return (starts, text) => {
    const ends = new Set<number>();
    for (const start of starts) {
      sticky.lastIndex = start;
      if (sticky.test(text)) ends.add(sticky.lastIndex);
    }
    return ends;
  };
}

function group(inner: Part, opening: string): Part {
  const [, behind, sign] = /^\(\?(<?)([=!])$/.exec(opening) ?? [];
  if (sign === undefined) return inner;
  return (starts, text) => {
    const ends = behind ? inner(everywhere(text), text) : undefined;
    const matchesAt = (at: number): boolean => ends?.has(at) ?? inner(new Set([at]), text).size > 0;
    return new Set([...starts].filter((at) => matchesAt(at) === (sign === '=')));
  };
}

function repeated(inner: Part, quantifier: string): Part {
  const [symbol, lower = symbol === '+' ? 1 : 0, comma, upper] = QUANTIFIER.exec(quantifier) ?? [];
  const max = Number(symbol === '?' ? 1 : comma === '' ? lower : upper || Number.POSITIVE_INFINITY);
  return (starts, text) => {
    let frontier = starts;
    let count = 0;
    for (; count < Number(lower) && frontier.size > 0; count++) frontier = inner(frontier, text);
    const ends = new Set(frontier);
    for (; count < max && frontier.size > 0; count++) {
      frontier = new Set([...inner(frontier, text)].filter((at) => !ends.has(at)));
      for (const at of frontier) ends.add(at);
    }
    return ends;
  };
}

function everywhere(text: string): Positions {
  const positions = new Set([0]);
  let at = 0;
  for (const character of text) {
    at += character.length;
    positions.add(at);
  }
  return positions;
}

function unlessInvalid<T>(compile: () => T): T | undefined {
  try {
    return compile();
  } catch (failure) {
    if (failure instanceof SyntaxError) return undefined;
    throw failure;
  }
}
