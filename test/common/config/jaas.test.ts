/** `jaas-texts.json` records how Apache Kafka 4.3.1 parsed these texts (generators/JaasTexts.java). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseJaas } from '../../../src/common/config/jaas.ts';

interface Golden {
  readonly text: string;
  readonly loginModule?: string | null;
  readonly options?: Readonly<Record<string, string>>;
  readonly error?: string;
}

const golden: readonly Golden[] = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../golden/jaas-texts.json'), 'utf8'),
);

/**
 * Kafka's JAAS parser leaves two checks to its caller: the check for multiple entries, and the check for Java's
 * built-in login modules.
 */
function entryOf(text: string): Golden {
  const entries = parseJaas(text);
  if (entries.length !== 1) {
    throw new Error(`${entries.length} login modules`);
  }
  return { text, loginModule: entries[0]!.loginModule, options: Object.fromEntries(entries[0]!.options) };
}

/** A part of each of Kafka's errors, and of Samsa's for the same problem. */
const PROBLEMS = [
  ['control flag', 'must be followed by required'],
  ['semi-colon', '";" is missing'],
  ['module not specified', 'no login module'],
  ['Value not specified', 'name="value"'],
  ['2 login modules', '2 login modules'],
] as const;

test.each(golden.map((each) => [each.text, each] as const))(
  'the JAAS config %j is parsed as Apache Kafka parses it',
  (text, { error, ...entry }) => {
    if (error === undefined) expect(entryOf(text)).toEqual(entry);
    else if (error.includes('JndiLoginModule is not allowed')) expect(parseJaas(text)).toHaveLength(1);
    else expect(() => entryOf(text)).toThrow(PROBLEMS.find(([kafkas]) => error.includes(kafkas))![1]);
  },
);
