/** The records that every path handles, with a schema for them in each format. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seededRandom } from '../../src/common/platform/random.ts';

export type Shape = 'nested' | 'wide';
export type Format = 'avro' | 'protobuf' | 'json';
export const FORMATS: Record<Format, string> = { avro: 'Avro', protobuf: 'Protobuf', json: 'JSON Schema' };

type Value = string | number | boolean | Value[] | Fields;
type Fields = { [name: string]: Value };

export interface Input {
  readonly records: readonly { readonly key: string; readonly value: string }[];
  /** Has the files `lines` (key|value), `export` (as `consume --json` prints it), `csv`, and one per schema format. */
  readonly directory: string;
}

/** Matches the first record only. */
export const RARE_WORD = 'Longyearbyen';
const CITIES = ['Kraków', 'Porto', 'Nairobi', 'Sapporo', 'São Paulo', 'Leeds'];
const WIDE_FIELDS = 60;

export function writeInput(directory: string, shape: Shape, count: number): Input {
  const random = seededRandom(count);
  const below = (limit: number): number => Math.floor(random.float() * limit);
  const generate = shape === 'nested' ? shipment : measurements;
  const values = Array.from({ length: count }, (_, index) =>
    generate(below, index === 0 ? RARE_WORD : CITIES[below(CITIES.length)]!),
  );
  const records = values.map((value) => ({ key: `k${below(1e6)}`, value: JSON.stringify(value) }));
  const sample = values[0]!;

  const write = (name: string, lines: string[]): void => writeFileSync(join(directory, name), `${lines.join('\n')}\n`);
  write(
    'lines',
    records.map(({ key, value }) => `${key}|${value}`),
  );
  write(
    'export',
    records.map((record, offset) => JSON.stringify({ partition: 0, offset, ...record, headers: {} })),
  );
  if (shape === 'wide') {
    write(
      'csv',
      [Object.keys(sample), ...values.map(Object.values)].map((row) => row.join(',')),
    );
  }
  write('avro', [JSON.stringify(avroOf('event', sample))]);
  write('protobuf', ['syntax = "proto3";', protobufOf('event', sample)]);
  write('json', [JSON.stringify(jsonSchemaOf(sample))]);
  return { records, directory };
}

/** About 450 bytes, five levels deep. */
function shipment(below: (limit: number) => number, city: string): Fields {
  const stop = (): Fields => ({ depot: `D-${below(900)}`, minute: below(500_000) });
  const parcel = (): Fields => ({
    barcode: `${below(1e9)}${below(1e6)}`,
    size: { grams: below(30_000), fragile: below(5) === 0 },
    route: { stops: Array.from({ length: 1 + below(3) }, stop) },
  });
  return {
    id: `S-${below(1e9)}`,
    note: below(4) === 0 ? 'Ring twice, or call "reception"' : '',
    recipient: { name: `Customer ${below(1e5)}`, address: { street: `${below(300)} Station Road`, city } },
    parcels: Array.from({ length: 1 + below(3) }, parcel),
    insured: below(1e5) + 0.5,
  };
}

/** About 1 KB, flat. */
function measurements(below: (limit: number) => number, city: string): Fields {
  const kinds = [() => below(1e6), () => below(1e4) + 0.25, () => `v${below(1e5)}`, () => below(2) === 0];
  const fields = Array.from({ length: WIDE_FIELDS - 1 }, (_, at) => [`sensor${at}`, kinds[at % kinds.length]!()]);
  return { city, ...Object.fromEntries(fields) };
}

const SCALARS = {
  string: { avro: 'string', protobuf: 'string', json: 'string' },
  boolean: { avro: 'boolean', protobuf: 'bool', json: 'boolean' },
  integer: { avro: 'long', protobuf: 'int32', json: 'integer' },
  fraction: { avro: 'double', protobuf: 'double', json: 'number' },
};

function scalarOf(value: string | number | boolean): Record<Format, string> {
  if (typeof value === 'number') return Number.isInteger(value) ? SCALARS.integer : SCALARS.fraction;
  return typeof value === 'string' ? SCALARS.string : SCALARS.boolean;
}

function avroOf(name: string, sample: Value): unknown {
  if (typeof sample !== 'object') return scalarOf(sample).avro;
  if (Array.isArray(sample)) return { type: 'array', items: avroOf(name, sample[0]!) };
  const fields = Object.entries(sample).map(([field, value]) => ({ name: field, type: avroOf(field, value) }));
  return { type: 'record', name, fields };
}

function protobufOf(name: string, sample: Fields): string {
  const fields = Object.entries(sample).map(([field, value], at) => {
    const item = [value].flat()[0] as Exclude<Value, Value[]>;
    const label = Array.isArray(value) ? 'repeated' : '';
    if (typeof item !== 'object') return `${label} ${scalarOf(item).protobuf} ${field} = ${at + 1};`;
    return `${protobufOf(field, item)} ${label} ${field.toUpperCase()} ${field} = ${at + 1};`;
  });
  return `message ${name.toUpperCase()} { ${fields.join(' ')} }`;
}

function jsonSchemaOf(sample: Value): unknown {
  if (typeof sample !== 'object') return { type: scalarOf(sample).json };
  if (Array.isArray(sample)) return { type: 'array', items: jsonSchemaOf(sample[0]!) };
  const properties = Object.fromEntries(Object.entries(sample).map(([field, value]) => [field, jsonSchemaOf(value)]));
  return { type: 'object', properties, required: Object.keys(sample) };
}
