import { expect, test } from 'vitest';
import { cancel } from '../../../src/broker/scheduler/decisions.ts';
import { decodeRequest, encodeRequest, schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

const TOPIC_ID = 'AQEBAQEBAQEBAQEBAQEBAQ';
/** Message 17 for partition 0, due at 1000 with the value "a", as it was stored when IDs were sequential. */
const KEY = '0000 0000000000000011 00';
const VALUE = `0000 ${'01'.repeat(16)} 00000000 00000000000003e8 00 0261 01 00`;

test('a message that was stored with a sequential ID can still be cancelled by it', () => {
  const [key, value] = [KEY, VALUE].map((hex) => Buffer.from(hex.replaceAll(' ', ''), 'hex'));
  const state = new SchedulerState();
  state.replay(0, -1, schedulerRecordSerde.decode(key!, value!)!);
  const situation = { state, nowMs: 0, heldMs: 0, refusal: null, refusalToResume: () => null, random: seededRandom(1) };
  const request = decodeRequest(encodeRequest({ topicId: TOPIC_ID, partition: 0, cancelledId: 17 }));
  expect(cancel(situation, request)).toEqual({
    records: [{ kind: 'message', key: { id: 17 }, value: null }],
    response: 1,
  });
});
