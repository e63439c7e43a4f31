import { expect, it } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { problemOf } from '../../../src/services/http/problem.ts';

it('a read that has had no room in fetch memory is reported as temporarily unavailable', () => {
  expect(problemOf(new KafkaError('REPLICA_NOT_AVAILABLE', 'no room')).status).toBe(503);
});
