import { expect, test } from 'vitest';
import { clientMetricsSubscription, validateMatchPatterns } from '../../../src/broker/config/client-metrics-config.ts';
import { matchJava } from '../../support/patterns.ts';

/** The pattern must match the entire client ID, as with Java's `Matcher.matches`. */
async function selects(pattern: string, clientId: string): Promise<boolean> {
  const { match } = clientMetricsSubscription(new Map([['match', `client_id=${pattern}`]]));
  return (await matchJava(match.get('client_id')!, [clientId])).length === 1;
}

test('client metrics match patterns use java.util.regex syntax', async () => {
  expect(await selects('shop-\\d+', 'shop-12')).toBe(true);
  expect(await selects('shop', 'shop-12')).toBe(false);
  expect(await selects('(?i)SHOP.*', 'shop-12')).toBe(true);
  expect(await selects('\\p{Alpha}+', 'shop')).toBe(true);
  expect(await selects('\\Qa.b\\E', 'a.b')).toBe(true);
  expect(await selects('\\Qa.b\\E', 'axb')).toBe(false);
  expect(await selects('shop==', 'shop==')).toBe(true);
});

test.each([
  'client_id',
  '=a',
  'color=red',
  'client_id=(',
  'client_id=*a',
  // Java matches these patterns by backtracking, so a crafted client ID could make them run forever.
  'client_id=(?!a)(b+)+',
  'client_id=(a)\\1',
])('the match pattern %s is rejected with the same error code as in Kafka', async (pattern) => {
  await expect(validateMatchPatterns(pattern, matchJava)).rejects.toThrow(
    expect.objectContaining({ error: 'INVALID_CONFIG', message: expect.stringContaining(`'${pattern}'`) }),
  );
});

test('a crafted client ID cannot stall the broker', async () => {
  // A backtracking engine would explore 2^60 paths.
  expect(await selects('(a+)+', `${'a'.repeat(60)}!`)).toBe(false);
});
