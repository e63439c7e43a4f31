import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ErrorCode, type ErrorName, isRetriable } from '../../protocol/errors.ts';

it('error names and codes match Apache Kafka 4.4.0', () => {
  const { errors } = JSON.parse(readFileSync(new URL('../golden/facts.json', import.meta.url), 'utf8'));
  const names = Object.keys(ErrorCode) as ErrorName[];
  expect(names.map((name) => ({ code: ErrorCode[name], name, retriable: isRetriable(name) }))).toEqual(errors);
});
