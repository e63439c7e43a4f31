/** Decides which of the fields that differ between runs without faults are IDs or timestamps (ADR 0141). */
import { valuesByPath } from '../outputs/compare.ts';
import { type ExpectedOutput, ignoring, mayHoldId, withGeneratedIds } from '../outputs/expected.ts';
import {
  hasTimestamp,
  hasUuid,
  isNamedAsId,
  isNamedAsTime,
  isSmallNumber,
  looksRandom,
  tokensIn,
} from '../outputs/generated.ts';
import { type Item, isWithin, textOf } from '../outputs/item.ts';

/** The largest average step between the values of a sequence. Rollbacks and other tables can use up values. */
const MAX_SEQUENCE_STEP = 10;

/**
 * Excuses the IDs and timestamps that differ in another run without faults, and nothing else.
 * @param varyingIn returns the fields that still differ, given what is excused
 */
export function excuseGeneratedFields(
  known: ExpectedOutput,
  other: readonly Item[],
  varyingIn: (expected: ExpectedOutput) => string[],
): ExpectedOutput {
  const ownValues = valuesByPath(known.items);
  const otherValues = valuesByPath(other);

  let expected = known;
  for (const path of varyingIn(known)) {
    const first = (ownValues.get(path) ?? []).map(textOf);
    const second = (otherValues.get(path) ?? []).map(textOf);
    const masking = { ...ignoring(expected, [path]), masked: [...expected.masked, path] };
    const canMask = !varyingIn(masking).includes(path);
    const hasKnownFormat = first.some((text) => hasUuid(text) || hasTimestamp(text));
    const isGenerated = !isFromInput([...first, ...second], known);

    if (canMask && hasKnownFormat) {
      expected = masking;
    } else if (isGenerated && isId(path, first, known)) {
      expected = withGeneratedIds(expected, [path]);
    } else if (isWithin(path, ['headers']) || (isGenerated && isNamedAsTime(path))) {
      expected = ignoring(expected, [path]);
    } else if (canMask) {
      expected = masking;
    }
  }

  // A mask covers any long word that differs, so remove those that would hide a status or an amount.
  const unsafe = expected.masked.filter((path) => !differsRandomly(ownValues.get(path), otherValues.get(path)));
  return {
    ...expected,
    masked: expected.masked.filter((path) => !unsafe.includes(path)),
    ignored: expected.ignored.filter((path) => !unsafe.includes(path)),
  };
}

/** A small number can equal an input value by coincidence, so numbers count only if all of them do. */
function isFromInput(values: readonly string[], { inputValues }: ExpectedOutput): boolean {
  const copied = values.filter((text) => inputValues.has(text));
  return copied.length === values.length || copied.some((text) => !isSmallNumber(text));
}

/** A column without a name could also be a balance, so its values must look like those of a sequence. */
function isId(path: string, values: readonly string[], expected: ExpectedOutput): boolean {
  if (isNamedAsId(path)) {
    return true;
  }
  const numbers = new Set(values.map(Number).filter(Number.isInteger));
  const range = Math.max(...numbers) - Math.min(...numbers);
  return mayHoldId(path, expected) && numbers.size > 1 && range <= MAX_SEQUENCE_STEP * (numbers.size - 1);
}

/** Whether at least half of the long words that only one of two runs has look random. */
function differsRandomly(first: readonly string[] = [], second: readonly string[] = []): boolean {
  const firstWords = wordsIn(first);
  const secondWords = wordsIn(second);
  const differing = [...firstWords, ...secondWords].filter((word) => firstWords.has(word) !== secondWords.has(word));
  return 2 * differing.filter(looksRandom).length >= differing.length;
}

function wordsIn(values: readonly string[]): Set<string> {
  const words = values.flatMap(tokensIn).filter(({ kind }) => kind === 'word');
  return new Set(words.map(({ text }) => text));
}
