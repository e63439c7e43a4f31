/** A coordinator that has been replaced without knowing it can append records, but never commits one. */
import { expect, it } from 'vitest';
import type { ProducerIdentity } from '../../../../src/broker/coordinator/transaction/requests.ts';
import { settled } from '../support/counters.ts';
import { errorOf } from '../support/group-fixture.ts';
import { ID, ORDERS, TransactionFixture } from '../support/transaction-fixture.ts';

type Request = (fixture: TransactionFixture, producer: ProducerIdentity) => Promise<string>;

const later = (producer: ProducerIdentity) => ({ ...producer, producerEpoch: producer.producerEpoch + 1 });
const verify = async (fixture: TransactionFixture, producer: ProducerIdentity, transactionalId = ID) =>
  (await fixture.coordinator.verifyPartitions({ transactionalId, ...producer, partitions: ORDERS }))[0]!;

/** Sends the request, and lets the coordinator learn of its successor once it has had time to respond. */
async function whileDeposed(fixture: TransactionFixture, request: () => Promise<string>): Promise<string> {
  await settled();
  fixture.writer.commitsAtOnce = false;
  const response = request();
  await settled();
  fixture.coordinator.resign(0, 6);
  return response;
}

it.each<[string, Request]>([
  ['a commit of a transaction that it does not know', (fixture, producer) => errorOf(fixture.end(producer, true))],
  [
    "an older client's commit, which looks like a retry",
    (fixture, producer) => errorOf(fixture.end(producer, true, 0)),
  ],
  ["an older client's abort", (fixture, producer) => errorOf(fixture.end(producer, false, 0))],
  ['a later epoch', (fixture, producer) => errorOf(fixture.add(later(producer)))],
  ['InitProducerId with a later epoch', (fixture, producer) => errorOf(fixture.init(later(producer)))],
  ['another producer ID', (fixture) => errorOf(fixture.end({ producerId: 7, producerEpoch: 0 }, true))],
  ['the verification of partitions', (fixture, producer) => verify(fixture, producer)],
  ['an unknown transactional ID', (fixture, producer) => verify(fixture, producer, 'other')],
])('a deposed coordinator gives no final answer to %s', async (_, request) => {
  const fixture = await TransactionFixture.elected();
  const producer = await fixture.init();
  await fixture.add(producer, ORDERS, 0);
  await fixture.end(producer, true, 0);

  expect(await whileDeposed(fixture, () => request(fixture, producer))).toBe('NOT_COORDINATOR');
});

it("a deposed coordinator does not take an older client's next transaction for the one that it knows", async () => {
  const fixture = await TransactionFixture.elected();
  const producer = await fixture.init();
  await fixture.add(producer, ORDERS, 0);

  expect(await whileDeposed(fixture, () => errorOf(fixture.add(producer, ORDERS, 0)))).toBe('NOT_COORDINATOR');
});

it('an ordinary verification writes nothing, and a refusal leaves the state as it was', async () => {
  const fixture = await TransactionFixture.elected();
  const producer = await fixture.init();
  await fixture.add(producer);
  const before = fixture.written();

  await fixture.add(producer);
  expect(await verify(fixture, producer)).toBe('NONE');
  expect(fixture.written()).toEqual(before);

  expect(await verify(fixture, later(producer))).toBe('PRODUCER_FENCED');
  expect(fixture.written()).toEqual([...before, before.at(-1)]);
  expect(await errorOf((await fixture.failover()).end(producer, true))).toBe('NONE');
});
