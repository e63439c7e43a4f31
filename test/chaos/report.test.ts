import { expect, test } from 'vitest';
import type { Item } from '../../src/chaos/outputs/item.ts';
import { type Report, reportLines } from '../../src/chaos/report/format.ts';
import type { RunResult } from '../../src/chaos/report/result.ts';
import { summarize } from '../../src/chaos/report/summary.ts';
import { call, expecting, verdict } from './items.ts';

const charge = call('POST /charges');
const passed = runWith([charge]);
const warned = runWith([charge, charge]);
const failed = runWith([]);
const ACKS_1 = { problem: 'acks-1', text: 'The producer uses acks=1.', advice: 'Set acks=all.' } as const;

function runWith(calls: Item[], reference = [charge]): RunResult {
  return { ...verdict([expecting(reference)], calls), replay: 'samsa chaos --replay', logFile: 'log', durationMs: 0 };
}

function linesOf(status: Report['status'], runs: RunResult[], warnings: Report['warnings'] = [], flags = {}): string[] {
  const properties = summarize(runs);
  return reportLines(
    { status, error: null, properties, warnings, excused: [], notTested: ['pause'], runs },
    flags,
    String,
  );
}

test.each([
  ['2 runs: 2 passed.', linesOf('passed', [passed, passed])],
  ['3 runs: 1 passed, 2 with warnings.', linesOf('passed', [passed, warned, warned])],
  ['2 runs: 1 passed, 1 skipped.', linesOf('passed', [passed, { ...passed, status: 'skipped' }])],
  [
    '1 run: 1 passed. 1 warning from the runs without faults.',
    linesOf('passed', [passed], [{ ...ACKS_1, status: 'warning' }]),
  ],
  ['1 run: 1 passed. Failed because of --strict.', linesOf('failed', [passed], [{ ...ACKS_1, status: 'failed' }])],
])('the last line is "%s"', (line, lines) => {
  expect(lines.at(-1)).toBe(line);
});

test('a warning says what happened, and not which property was wanted', () => {
  const text = linesOf('passed', [passed, warned]).join('\n');
  expect(text).toContain('Warnings:\n  a call was repeated in 1 run: kill [repeated]\n');
  expect(text).not.toContain('no call is repeated');
});

test('the summary of a failure says that the repeated call had a different idempotency key', () => {
  const first = { ...charge, idempotencyKey: 'a' };
  const second = { ...charge, idempotencyKey: 'b' };
  const text = linesOf('failed', [warned, runWith([first, second], [first])]).join('\n');
  expect(text).toContain('Warnings:\n  a call was repeated in 1 run: kill [repeated]\n');
  expect(text).toContain('Failed:\n  a call was repeated with a different idempotency key in 1 run: kill [repeated]\n');
});

test('a timeout that worked does not read like a problem', () => {
  const { properties } = verdict([expecting([charge])], [charge], { traits: new Set(['call-timed-out']) });
  expect(linesOf('passed', [{ ...passed, properties }])).toContain('  it does not wait forever for a call (1 run)');
});

test('a repeated token request in the first run does not hide a double charge in the second', () => {
  const token = call('POST /token');
  const reference = [token, charge];
  const runs = [runWith([token, ...reference], reference), runWith([...reference, ...reference], reference)];
  expect(linesOf('passed', runs)).toContain('  api: POST /charges = {}');
});

test('the diagnosis of a failure follows all lists, and ends with its replay command', () => {
  const lines = linesOf('failed', [warned, failed]);
  expect(lines.filter((line) => /^(Not tested|Warnings|Missing|Failed|2 runs):/.test(line))).toEqual([
    'Not tested:',
    'Warnings:',
    'Failed:',
    '2 runs: 1 with warnings, 1 failed.',
    'Missing:',
  ]);
  expect(lines.slice(-2)).toEqual(['Replay:', '  samsa chaos --replay']);
});

test('--exactly-once is advised only if it is not set', () => {
  const advice = 'If duplicates are a bug, add --exactly-once.';
  expect(linesOf('passed', [warned])).toContain(advice);
  expect(linesOf('passed', [warned], [], { exactlyOnce: true })).not.toContain(advice);
});
