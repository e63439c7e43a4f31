/** `ssl-principals.jsonl.gz` holds the output of Apache Kafka's SslPrincipalMapper (generators/SslPrincipals.java). */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { SslPrincipalMapper } from '../../../src/common/security/ssl-principal-mapper.ts';

interface Mapping {
  readonly rules: string;
  readonly refused?: true;
  /** The principal for each name; null if Kafka has no mapping for it. */
  readonly answers?: readonly (string | null)[];
}

const [first, ...rest] = gunzipSync(readFileSync(new URL('../../golden/ssl-principals.jsonl.gz', import.meta.url)))
  .toString()
  .trimEnd()
  .split('\n');
const names: string[] = JSON.parse(first!);
const golden: Mapping[] = rest.map((line) => JSON.parse(line));

function ours(rules: string): Mapping {
  let mapper: SslPrincipalMapper;
  try {
    mapper = new SslPrincipalMapper(rules);
  } catch {
    return { rules, refused: true };
  }
  const answers = names.map((name) => {
    try {
      return mapper.principalOf(name);
    } catch {
      return null;
    }
  });
  return { rules, answers };
}

/** Regex syntax that Java supports but neither RE2 nor JavaScript does. */
const JAVA_ALONE = ['\\Z', '&&', 'a++', '[[:', '(?x)', '\\p{IsAlphabetic}', '\\h', '(?>'];
const isJavas = ({ rules }: Mapping): boolean => JAVA_ALONE.some((each) => rules.includes(each));

test('mapping rules produce the same principals as in Kafka', () => {
  const differing = golden.flatMap((kafkas) => {
    const own = ours(kafkas.rules);
    return isJavas(kafkas) || JSON.stringify(own) === JSON.stringify(kafkas) ? [] : [{ own, kafkas }];
  });
  expect(golden.filter((each) => !isJavas(each) && each.answers !== undefined).length).toBeGreaterThan(300);
  expect(differing).toEqual([]);
});

test('a pattern with Java-only syntax is rejected rather than misinterpreted', () => {
  for (const each of golden.filter(isJavas)) expect(ours(each.rules).refused, each.rules).toBe(true);
  expect(() => new SslPrincipalMapper('RULE:CN=([\\w&&[^d]]+).*/$1/')).toThrow('is not a supported pattern');
});

test('a name with many components does not cause catastrophic backtracking', () => {
  const rule = `RULE:^${'(.*?),'.repeat(8)}C=(.*?)$/$1/`;
  // A backtracking engine would try 10^13 combinations and never finish.
  expect(() => new SslPrincipalMapper(rule).principalOf(`${'OU=a,'.repeat(200)}O=b`)).toThrow('no rule of');
});

test('the principal comes from the match of the whole name, also if the rule has no anchors', () => {
  expect(new SslPrincipalMapper('RULE:CN=(.*?),OU=(.*?)/$1/').principalOf('CN=ad,OU=min')).toBe('ad');
  expect(new SslPrincipalMapper('RULE:.*/admin/').principalOf('CN=ann')).toBe('admin');
});
