import { expect, test } from 'vitest';
import { resetAdvice } from '../../src/chaos/reference/advice.ts';

test('an application that keeps its state gets a line for before only if it has none', () => {
  expect(resetAdvice({})).toMatch(/\nbefore: /);
  expect(resetAdvice({ before: 'rm -rf data' })).toMatch(/^Make sure that the before command resets [^\n]*$/);
});
