import { describe, expect, test } from 'vitest';
import {
  assertConnectionTransition,
  assertReadingTransition,
  type ConnectionState,
  connectionTransitions,
  type ReadingState,
} from '../../../src/broker/network/connection-states.ts';

describe('state transitions', () => {
  test('an invalid connection state transition throws', () => {
    expect(() => assertConnectionTransition('draining', 'half-closed')).not.toThrow();
    const forbidden: [ConnectionState, ConnectionState][] = [
      ['half-closed', 'draining'],
      ['closing', 'closing'],
      ['closing', 'half-closed'],
      ['closed', 'closing'],
    ];
    for (const [from, to] of forbidden) {
      expect(() => assertConnectionTransition(from, to)).toThrow(
        `invalid connection state transition from ${from} to ${to}`,
      );
    }
  });

  test('a connection never returns to the open state', () => {
    for (const next of Object.values(connectionTransitions)) expect(next).not.toContain('open');
  });

  test('an invalid read state transition throws', () => {
    expect(() => assertReadingTransition('yielding', 'blocked')).not.toThrow();
    const forbidden: [ReadingState, ReadingState][] = [
      ['yielding', 'reading'],
      ['yielding', 'out-of-memory'],
      ['stopped', 'reading'],
    ];
    for (const [from, to] of forbidden) {
      expect(() => assertReadingTransition(from, to)).toThrow(`invalid read state transition from ${from} to ${to}`);
    }
  });
});
