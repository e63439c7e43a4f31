import { expect, test } from 'vitest';
import { clientMetricsSubscription, validateClientMetricsConfigs } from '../../src/config/client-metrics-config.ts';

/** The whole of a client's id is to match, as with Java's `Matcher.matches`. */
function selects(pattern: string, clientId: string): boolean | undefined {
  const { match } = clientMetricsSubscription(new Map([['match', `client_id=${pattern}`]]));
  return match.get('client_id')?.matches(clientId);
}

test('patterns are those of java.util.regex', () => {
  expect(selects('shop-\\d+', 'shop-12')).toBe(true);
  expect(selects('shop', 'shop-12')).toBe(false);
  expect(selects('(?i)SHOP.*', 'shop-12')).toBe(true);
  expect(selects('\\p{Alpha}+', 'shop')).toBe(true);
  expect(selects('\\Qa.b\\E', 'a.b')).toBe(true);
  expect(selects('\\Qa.b\\E', 'axb')).toBe(false);
  // String.split leaves out what is empty at the end.
  expect(selects('shop==', 'shop')).toBe(true);
});

test.each([
  ...['client_id', 'client_id=', '=a', 'color=red', 'client_id=a=b', 'client_id=(', 'client_id=*a'],
  // Java runs these by trying all ways, which a client's id can make endless.
  ...['client_id=(?!a)(b+)+', 'client_id=(a)\\1'],
])('%s is refused as Kafka refuses a pattern', (pattern) => {
  expect(() => validateClientMetricsConfigs(new Map([['match', pattern]]))).toThrow(
    expect.objectContaining({ error: 'INVALID_CONFIG', message: `Illegal client matching pattern: ${pattern}` }),
  );
});

test("a client's id cannot hold the broker up", () => {
  const { match } = clientMetricsSubscription(new Map([['match', 'client_id=(a+)+']]));
  const pattern = match.get('client_id')!;
  // An engine that tries all ways has 2^60 of them.
  expect(pattern.matches(`${'a'.repeat(60)}!`)).toBe(false);
});
