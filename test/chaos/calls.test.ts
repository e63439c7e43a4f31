import { expect, test } from 'vitest';
import { profileCalls } from '../../src/chaos/reference/calls.ts';
import { record } from './items.ts';

const input = [record('ada', { type: 'capture' }), record('bob', { type: 'refund' })];

function logOf(ofInput: string[], atStartup: string[] = []) {
  return { all: [...atStartup, ...ofInput], ofInput, inputCount: input.length };
}

function distinctCalls(lines: string[], earlierLines = lines): string[] {
  const { calls } = profileCalls(logOf(earlierLines), logOf(lines), input);
  return calls.map(({ route, occurrence }) => `${route} ${occurrence}`);
}

test.each([
  ['one step for a whole batch at a time', ['POST /a', 'POST /a', 'POST /b', 'POST /b'], ['POST /a 1', 'POST /b 1']],
  ['one call for a whole batch', ['POST /v1/bulk'], ['POST /v1/bulk 1']],
  ['two calls to one route', Array(4).fill('POST /graphql'), ['POST /graphql 1', 'POST /graphql 2']],
  ['a query', ['GET /rates?for=ada', 'GET /rates?for=bob'], ['GET /rates 1']],
  ['keys in its paths', ['PUT /customers/ada', 'PUT /customers/bob'], ['PUT /customers/* 1']],
  ['an action per type', ['POST /a/1/capture', 'POST /a/2/refund'], ['POST /a/*/capture 1', 'POST /a/*/refund 1']],
])('the distinct calls of a service with %s are found', (_, lines, expected) => {
  expect(distinctCalls(lines)).toEqual(expected);
});

test('a path segment that differs between runs is an ID', () => {
  expect(distinctCalls(['PUT /a/xq', 'PUT /a/zk'], ['PUT /a/mw', 'PUT /a/pf'])).toEqual(['PUT /a/* 1']);
});

test('calls at startup and the rest of a loop are listed instead of planned', () => {
  const log = logOf(Array(20).fill('POST /lines'), ['POST /token']);
  const { calls, unreachedCalls } = profileCalls(log, log, input);

  expect(calls.map(({ route }) => route)).toEqual(Array(3).fill('POST /lines'));
  expect(unreachedCalls.join('\n')).toMatch(/^POST \/token .*\nPOST \/lines after its first 3 calls/);
});

test('IDs that look like names do not make the plan grow with the input', () => {
  const log = logOf([...'abcdefghijkl'].map((name) => `PUT /files/${name}.pdf`));
  const { calls, unreachedCalls } = profileCalls(log, log, input);

  expect(calls).toHaveLength(10);
  expect(unreachedCalls).toEqual([expect.stringMatching(/k\.pdf.*l\.pdf/)]);
});
