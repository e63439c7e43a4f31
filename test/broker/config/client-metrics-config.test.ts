import { expect, test } from 'vitest';
import { clientMetricsSubscription, validateMatchPatterns } from '../../../src/broker/config/client-metrics-config.ts';
import { matchJava } from '../../support/patterns.ts';

/** The whole of a client's id is to match, as with Java's `Matcher.matches`. */
async function selects(pattern: string, clientId: string): Promise<boolean> {
  const { match } = clientMetricsSubscription(new Map([['match', `client_id=${pattern}`]]));
  return (await matchJava(match.get('client_id')!, [clientId])).length === 1;
}

test('patterns are those of java.util.regex', async () => {
  expect(await selects('shop-\\d+', 'shop-12')).toBe(true);
  expect(await selects('shop', 'shop-12')).toBe(false);
  expect(await selects('(?i)SHOP.*', 'shop-12')).toBe(true);
  expect(await selects('\\p{Alpha}+', 'shop')).toBe(true);
  expect(await selects('\\Qa.b\\E', 'a.b')).toBe(true);
  expect(await selects('\\Qa.b\\E', 'axb')).toBe(false);
  // String.split leaves out what is empty at the end.
  expect(await selects('shop==', 'shop')).toBe(true);
});

test.each([
  ...['client_id', 'client_id=', '=a', 'color=red', 'client_id=a=b', 'client_id=(', 'client_id=*a'],
  // Java runs these by trying all ways, which a client's id can make endless.
  ...['client_id=(?!a)(b+)+', 'client_id=(a)\\1'],
])('%s is refused as Kafka refuses a pattern', async (pattern) => {
  await expect(validateMatchPatterns(pattern, matchJava)).rejects.toThrow(
    expect.objectContaining({ error: 'INVALID_CONFIG', message: `Illegal client matching pattern: ${pattern}` }),
  );
});

test("a client's id cannot hold the broker up", async () => {
  // An engine that tries all ways has 2^60 of them.
  expect(await selects('(a+)+', `${'a'.repeat(60)}!`)).toBe(false);
});
