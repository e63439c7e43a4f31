import { describe, expect, test } from 'vitest';
import {
  assertConnectionTransition,
  assertReadingTransition,
  type ConnectionState,
  connectionTransitions,
  type ReadingState,
} from '../../../src/broker/network/connection-states.ts';

describe('a transition', () => {
  test('of a connection is in the table, or throws', () => {
    expect(() => assertConnectionTransition('draining', 'half-closed')).not.toThrow();
    const forbidden: [ConnectionState, ConnectionState][] = [
      ['half-closed', 'draining'],
      ['closing', 'closing'],
      ['closing', 'half-closed'],
      ['closed', 'closing'],
    ];
    for (const [from, to] of forbidden) {
      expect(() => assertConnectionTransition(from, to)).toThrow(`a connection that is ${from} cannot become ${to}`);
    }
  });

  test('never leads back to an open connection', () => {
    for (const next of Object.values(connectionTransitions)) expect(next).not.toContain('open');
  });

  test('of the reading is in the table, or throws', () => {
    expect(() => assertReadingTransition('yielding', 'blocked')).not.toThrow();
    const forbidden: [ReadingState, ReadingState][] = [
      ['yielding', 'reading'],
      ['yielding', 'out-of-memory'],
      ['stopped', 'reading'],
    ];
    for (const [from, to] of forbidden) {
      expect(() => assertReadingTransition(from, to)).toThrow(`reading that is ${from} cannot become ${to}`);
    }
  });
});
