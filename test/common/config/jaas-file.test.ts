/** `jaas-files.json` records how Java parsed these files (generators/JaasFiles.java). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { JaasError, parseJaasFile } from '../../../src/common/config/jaas.ts';

interface Golden {
  readonly text: string;
  readonly modules?: readonly { readonly loginModule: string; readonly options: Readonly<Record<string, string>> }[];
  readonly error?: string;
}

const golden: readonly Golden[] = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../golden/jaas-files.json'), 'utf8'),
);

test.each(golden.map((each) => [each.text, each] as const))(
  'the JAAS file %j is parsed as Java parses it',
  (text, { modules, error }) => {
    if (error !== undefined) {
      expect(() => parseJaasFile(text)).toThrow(JaasError);
      return;
    }
    const entries = parseJaasFile(text).get('KafkaServer') ?? [];
    expect(entries.map(({ loginModule, options }) => ({ loginModule, options: Object.fromEntries(options) }))).toEqual(
      modules,
    );
  },
);
