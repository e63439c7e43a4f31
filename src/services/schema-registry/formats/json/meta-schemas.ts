/**
 * Provides the JSON Schema meta-schemas. As in Confluent's registry, a `$ref` may point to them without the schema
 * declaring a reference.
 */
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

const BY_PATH = new Map<string, () => unknown>([
  ['draft-04/schema', draft4],
  ['draft-06/schema', () => require('ajv/dist/refs/json-schema-draft-06.json')],
  ['draft-07/schema', () => require('ajv/dist/refs/json-schema-draft-07.json')],
  ['draft/2019-09/schema', () => require('ajv/dist/refs/json-schema-2019-09/schema.json')],
  ['draft/2019-09/meta/applicator', () => require('ajv/dist/refs/json-schema-2019-09/meta/applicator.json')],
  ['draft/2019-09/meta/content', () => require('ajv/dist/refs/json-schema-2019-09/meta/content.json')],
  ['draft/2019-09/meta/core', () => require('ajv/dist/refs/json-schema-2019-09/meta/core.json')],
  ['draft/2019-09/meta/format', () => require('ajv/dist/refs/json-schema-2019-09/meta/format.json')],
  ['draft/2019-09/meta/meta-data', () => require('ajv/dist/refs/json-schema-2019-09/meta/meta-data.json')],
  ['draft/2019-09/meta/validation', () => require('ajv/dist/refs/json-schema-2019-09/meta/validation.json')],
  ['draft/2020-12/schema', () => require('ajv/dist/refs/json-schema-2020-12/schema.json')],
  ['draft/2020-12/meta/applicator', () => require('ajv/dist/refs/json-schema-2020-12/meta/applicator.json')],
  ['draft/2020-12/meta/content', () => require('ajv/dist/refs/json-schema-2020-12/meta/content.json')],
  ['draft/2020-12/meta/core', () => require('ajv/dist/refs/json-schema-2020-12/meta/core.json')],
  [
    'draft/2020-12/meta/format-annotation',
    () => require('ajv/dist/refs/json-schema-2020-12/meta/format-annotation.json'),
  ],
  ['draft/2020-12/meta/meta-data', () => require('ajv/dist/refs/json-schema-2020-12/meta/meta-data.json')],
  ['draft/2020-12/meta/unevaluated', () => require('ajv/dist/refs/json-schema-2020-12/meta/unevaluated.json')],
  ['draft/2020-12/meta/validation', () => require('ajv/dist/refs/json-schema-2020-12/meta/validation.json')],
]);

/** Returns the meta-schema at `url` as JSON text, or undefined if the URL is unknown. */
export function metaSchema(url: string): string | undefined {
  const load = BY_PATH.get(/^https?:\/\/json-schema\.org\/(.*)/.exec(url)?.[1] ?? '');
  return load && JSON.stringify(load());
}

/** Ajv does not ship the draft 4 meta-schema, so it is derived from draft 6. */
function draft4(): unknown {
  const text = JSON.stringify(require('ajv/dist/refs/json-schema-draft-06.json'));
  const schema = JSON.parse(text.replaceAll('draft-06', 'draft-04').replaceAll('nonNegative', 'positive'));
  const flag = { type: 'boolean' };
  return { ...schema, properties: { ...schema.properties, exclusiveMinimum: flag, exclusiveMaximum: flag } };
}
