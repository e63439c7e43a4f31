/** Tests what happens when processing a schema exceeds a sandbox limit. */
import { expect, onTestFinished, test } from 'vitest';
import { packageFile } from '../../../src/common/platform/files/package-file.ts';
import {
  InlineSandbox,
  type Sandbox,
  SandboxError,
  type SandboxErrorCode,
} from '../../../src/common/platform/workers/sandbox.ts';
import { WorkerSandbox } from '../../../src/common/platform/workers/worker-sandbox.ts';
import { pack, unpack } from '../../../src/services/schema-registry/packed.ts';
import { SchemaParser } from '../../../src/services/schema-registry/parser.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';
import { compareSchemas, encodeValues } from '../../../src/services/schema-registry/tasks.ts';

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const source = (type: string, schema: unknown) => ({ type, text: JSON.stringify(schema), references: [] });
const encoding = (type: string, schema: unknown, json: string) => ({
  source: source(type, schema),
  message: undefined,
  values: pack([Buffer.from(json)]),
  prefix: [],
  maxBytes: 1000,
});

/** Each definition references the next one twice, so validating a value takes 2^50 checks. */
const DOUBLING = {
  $ref: '#/$defs/0',
  $defs: { ...times(50, (at) => ({ allOf: times(2, () => ({ $ref: `#/$defs/${at + 1}` })) })), 50: { type: 'number' } },
};
/** A schema whose default values expand to 2^50 empty records, but encode to zero bytes. */
const EMPTY_DEFAULTS = times(50, (at) => at).reduce<object>(
  (inner, at) => ({
    type: 'record',
    name: `R${at + 1}`,
    fields: [inner, `R${at}`].map((type, index) => ({ name: `f${index}`, type, default: {} })),
  }),
  { type: 'record', name: 'R0', fields: [] },
);
/** Comparing two such schemas takes 400 million subschema comparisons. */
const wide = (first: number) => source('JSON', { anyOf: times(20_000, (at) => ({ const: first + at })) });

test.each<[string, (parser: SchemaParser) => Promise<unknown>]>([
  ['a validation', (parser) => parser.run(encodeValues, encoding('JSON', DOUBLING, '1'))],
  ['an encoding', (parser) => parser.run(encodeValues, encoding('AVRO', EMPTY_DEFAULTS, '{}'))],
  ['a comparison', (parser) => parser.run(compareSchemas, { reader: wide(0), writer: wide(1e6), maxProblems: 1 })],
])("%s that never finishes is terminated, and another client's task succeeds", async (_, attack) => {
  const sandbox = new WorkerSandbox({ file: packageFile('dist/samsa-sandbox.js')!, threads: 1 });
  onTestFinished(() => sandbox.close());
  const hostile = attack(new SchemaParser(sandbox, { owner: 'mallory', timeoutMs: 100 }, new WeakMap()));
  const valid = new SchemaParser(sandbox, { owner: 'alice' }, new WeakMap()).run(
    encodeValues,
    encoding('AVRO', 'int', '1'),
  );
  await expect(hostile).rejects.toMatchObject({
    code: 'INVALID_SCHEMA',
    message: expect.stringContaining('too complex'),
  });
  expect(unpack((await valid).values)).toEqual([Buffer.of(2)]);
});

/** Returns a function that computes the identity of one stored version, in a sandbox whose first task fails. */
function failingOnce(code: SandboxErrorCode): () => Promise<string | undefined> {
  const inline = new InlineSandbox();
  let count = 0;
  const sandbox: Sandbox = {
    run: (...call) => (count++ === 0 ? Promise.reject(new SandboxError(code, code)) : inline.run(...call)),
    close: () => inline.close(),
  };
  const parser = new SchemaParser(sandbox, { owner: 'alice' }, new WeakMap());
  const content = { schemaType: 'AVRO', schema: '"int"', references: [], metadata: undefined, ruleSet: undefined };
  const stored = { ...content, subject: 'a', version: 1, id: 1, guid: '', deleted: false };
  return () => parser.identityOf(new RegistryState(), stored, 'plain');
}

test('a timeout is not cached as the result of a task', async () => {
  const identity = failingOnce('TIMEOUT');
  expect([await identity(), await identity()]).toEqual([undefined, expect.any(String)]);
});

test("a task that runs out of memory is retried, because other clients' schemas may have filled the heap", async () => {
  expect(await failingOnce('OUT_OF_MEMORY')()).toEqual(expect.any(String));
});

test('a full task queue causes a retriable error instead of reporting the schema as invalid', async () => {
  await expect(failingOnce('QUEUE_FULL')()).rejects.toMatchObject({ error: 'BROKER_NOT_AVAILABLE' });
});
