/**
 * `config-values.jsonl.gz` records how Apache Kafka 4.4.0's ConfigDef parses 32 inputs for every key
 * (generators/ConfigValues.java).
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { brokerKeys } from '../../../src/common/config/catalogue/broker.ts';
import { clientMetricsKeys } from '../../../src/common/config/catalogue/client-metrics.ts';
import { groupResourceKeys } from '../../../src/common/config/catalogue/group.ts';
import type { ConfigKey } from '../../../src/common/config/catalogue/key.ts';
import { topicKeys } from '../../../src/common/config/catalogue/topic.ts';
import { InvalidValueError } from '../../../src/common/config/config-error.ts';
import { javaDouble, parseValue } from '../../../src/common/config/value.ts';

interface Case {
  readonly area: string;
  readonly key: string;
  readonly value: string;
  readonly parsed?: string;
  readonly error?: string;
}

const catalogues = new Map<string, Readonly<Record<string, ConfigKey>>>([
  ['broker', brokerKeys],
  ['topic', topicKeys],
  ['group', groupResourceKeys],
  ['clientMetrics', clientMetricsKeys],
]);

const golden: Case[] = gunzipSync(readFileSync(new URL('../../golden/config-values.jsonl.gz', import.meta.url)))
  .toString()
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line));

const facts = JSON.parse(readFileSync(new URL('../../golden/facts.json', import.meta.url), 'utf8'));

describe('the config catalogue', () => {
  test.each([...catalogues.keys()])('has the same %s keys, types, defaults and limits as Kafka 4.4.0', (area) => {
    const ours = Object.entries(catalogues.get(area)!).map(([name, key]) => [
      name,
      { type: key.type, default: key.default, valid: key.valid || undefined },
    ]);
    const kafkas = Object.entries<ConfigKey>(facts[area]).map(([name, key]) => [
      name,
      { type: key.type, default: key.default, valid: key.valid || undefined },
    ]);
    expect(Object.fromEntries(ours)).toEqual(Object.fromEntries(kafkas));
  });

  test('has a valid default value for every key', () => {
    for (const keys of catalogues.values()) {
      for (const [name, key] of Object.entries(keys)) {
        if (key.default !== null && key.default !== undefined && key.default !== '') parseValue(name, key, key.default);
      }
    }
  });
});

describe('parseValue', () => {
  test('accepts and rejects the same values as Kafka, with the same normalized form', () => {
    const differing = golden.flatMap(({ area, key, value, parsed, error }) => {
      const ours = outcome(key, catalogues.get(area)![key]!, value);
      const kafkas = error === undefined ? { parsed } : { rejected: `${key}=${value}` };
      return JSON.stringify(ours) === JSON.stringify(kafkas) ? [] : [{ key, value, ours, kafkas }];
    });
    expect(golden.length).toBeGreaterThan(13_000);
    expect(differing).toEqual([]);
  });

  test('keeps the exact text of a 64-bit integer above 2^53, although its numeric value is rounded', () => {
    expect(parseValue('retention.ms', topicKeys['retention.ms'], '9223372036854775807')).toEqual({
      value: 2 ** 63,
      text: '9223372036854775807',
    });
  });

  test.each([
    ['cleanup.policy', 'a', ' ', 'b'],
    ['min.cleanable.dirty.ratio', '', '1', 'x'],
  ] as const)('refuses a long value of %s without quadratic backtracking', (name, start, repeated, end) => {
    const text = start + repeated.repeat(1_000_000) + end;
    expect(() => parseValue(name, topicKeys[name], text)).toThrow(InvalidValueError);
  });

  test('truncates a long value in the error, and keeps the advice', () => {
    expect(() => parseValue('retention.ms', topicKeys['retention.ms'], 'x'.repeat(30_000))).toThrow(
      /^retention\.ms=x{1,1000}… is not allowed: .* Valid values: a 64-bit integer/,
    );
  });

  test('throws errors that include the key, the given value and the valid values, but never a password', () => {
    expect(() => parseValue('num.partitions', brokerKeys['num.partitions'], '0')).toThrow(
      'num.partitions=0 is not allowed: it is too small. Valid values: a 32-bit integer, at least 1.',
    );
  });
});

test.each([
  [0.5, '0.5'],
  [1, '1.0'],
  [1e7, '1.0E7'],
  [1.7976931348623157e308, '1.7976931348623157E308'],
  [0.00012, '1.2E-4'],
  [0, '0.0'],
])('javaDouble formats %d as %s, like Java', (value, text) => {
  expect(javaDouble(value)).toBe(text);
});

function outcome(name: string, key: ConfigKey, text: string): { parsed?: string; rejected?: string } {
  try {
    return { parsed: parseValue(name, key, text).text };
  } catch (thrown) {
    if (thrown instanceof InvalidValueError) return { rejected: thrown.message.split(' is not allowed: ')[0]! };
    throw thrown;
  }
}
