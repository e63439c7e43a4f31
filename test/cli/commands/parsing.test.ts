import { describe, expect, test } from 'vitest';
import { parseOffset } from '../../../src/cli/commands/arguments.ts';
import { messageFormat } from '../../../src/cli/commands/message-format.ts';

const message = {
  topic: 't',
  partition: 3,
  offset: 42,
  timestamp: 1_700_000_000_000,
  key: Buffer.from('k'),
  value: Buffer.from('val'),
  headers: [
    { key: 'a', value: Buffer.from('1') },
    { key: 'b', value: null },
  ],
};

describe('message format strings', () => {
  // The expected output is based on the "FORMAT" section of the kcat(1) man page.
  test.each([
    ['%t [%p] at %o: key %k: %s\\n', 't [3] at 42: key k: val\n'],
    ['%K,%S,%T,%h', '1,3,1700000000000,a=1,b=NULL'],
    ['100%%\\t\\x41\\\\', '100%\tA\\'],
  ])('%j expands to %j', (format, expected) => expect(messageFormat(format)([message]).toString()).toBe(expected));

  test('%R prints the length as four bytes', () => {
    expect(messageFormat('%R%s')([message])).toEqual(Buffer.from('\0\0\0\u0003val', 'latin1'));
    expect(messageFormat('%R')([{ ...message, value: null }])).toEqual(Buffer.from('ffffffff', 'hex'));
  });

  test('each escape sequence produces a single byte', () => {
    expect(messageFormat('\\xff%%\\x25s')([message])).toEqual(Buffer.from('ff25' + '2573', 'hex'));
  });

  test('an unknown placeholder causes an error whose message includes the placeholder', () => {
    expect(() => messageFormat('%s %q')).toThrow("'%q' is not a format token");
    expect(() => messageFormat('50%')).toThrow("'%' is not a format token");
  });
});

describe('start offsets', () => {
  const nowMs = Date.parse('2026-01-01T00:00:00Z');
  test.each([
    ['earliest', { kind: 'earliest' }],
    ['beginning', { kind: 'earliest' }],
    ['end', { kind: 'latest' }],
    ['12', { kind: 'offset', offset: 12 }],
    ['-5', { kind: 'fromEnd', count: 5 }],
    ['s@1700000000000', { kind: 'time', timestamp: 1_700_000_000_000 }],
    ['5m', { kind: 'time', timestamp: nowMs - 300_000 }],
    ['2d', { kind: 'time', timestamp: nowMs - 172_800_000 }],
    ['1960-01-01', { kind: 'time', timestamp: 0 }],
    ['999999999d', { kind: 'time', timestamp: 0 }],
    ['2026-01-31T12:00:00Z', { kind: 'time', timestamp: 1_769_860_800_000 }],
  ])('%j is parsed as %j', (text, expected) => expect(parseOffset(text, nowMs)).toEqual(expected));

  test.each(['', 'now', '5 m', '1.5', '2026-99-99', '--1'])("'%s' is rejected", (text) => {
    expect(() => parseOffset(text, nowMs)).toThrow('is not a valid offset');
  });
});
