/** The coordinator validates the epochs of some libraries. An old one that is not a late commit's must not rewind a group. */
import { expect, it } from 'vitest';
import { throwIfFailed } from '../../src/client/errors.ts';
import * as api from '../support/apis.ts';
import { CLIENT_HABITS } from '../support/client-habits.ts';
import { SOON_MS, UNFLUSHED } from './broker-cluster.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';
import { TransactionalProducer } from './transactions/transactional-producer.ts';

const groupId = 'billing';
const SETTINGS = { ...UNFLUSHED, 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };

/** A group on one broker that does not flush, so that a power failure may be a loss. */
class Application extends ObservedCluster {
  readonly #softwareName: string;

  constructor(library: keyof typeof CLIENT_HABITS) {
    super(1);
    this.#softwareName = CLIENT_HABITS[library].softwareName;
  }

  /** Returns the epoch of the first two records, which is above 0. */
  async begin(): Promise<number> {
    await this.boot([1], [1], SETTINGS);
    await this.createOrders([1]);
    await this.reboot();
    await this.produce('a', 'b');
    return this.registration.leaderEpoch;
  }

  /** Loses no record. After a power failure, the broker cannot know that. */
  async reboot({ losesPower = false } = {}): Promise<void> {
    const machine = this.machines[0]!;
    await this.finish(this.node(1).broker.stop());
    machine.kill();
    this.start(machine);
    await this.run(SOON_MS);
    if (!losesPower) return;

    this.crash(machine, true);
    await this.run(SOON_MS);
    expect(this.registration.lossEpoch).toBe(this.registration.leaderEpoch);
  }

  async introduce(): Promise<void> {
    const body = { clientSoftwareName: this.#softwareName, clientSoftwareVersion: '1' };
    await this.finish(this.client.toCoordinator(groupId, api.apiVersions, body, throwIfFailed));
  }

  async commit(committedOffset: number, committedLeaderEpoch: number): Promise<void> {
    await this.introduce();
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch }] }];
    const committing = this.client.toCoordinator(
      groupId,
      api.offsetCommit,
      { groupId, generationIdOrMemberEpoch: -1, topics },
      (response) => throwIfFailed(response.topics[0]!.partitions[0]!),
      { maxVersion: 9 },
    );
    await this.finish(committing);
  }

  async fetch({ asksForAll = false } = {}) {
    await this.introduce();
    const body = { groupId, topics: asksForAll ? null : [{ name: 'orders', partitionIndexes: [0] }] };
    const fetching = this.client.toCoordinator(groupId, api.offsetFetch, body, throwIfFailed, { maxVersion: 7 });
    return (await this.finish(fetching)).topics[0]!.partitions[0]!;
  }
}

it.each([
  { library: 'librdkafka', asksForAll: false },
  { library: 'kafka-python', asksForAll: true },
] as const)('$library can commit the epoch that it has fetched with a new offset', async ({ library, asksForAll }) => {
  const world = new Application(library);
  const epoch = await world.begin();
  await world.commit(2, epoch);
  expect(await world.fetch({ asksForAll })).toMatchObject({ committedOffset: 2, committedLeaderEpoch: epoch });
  await world.reboot({ losesPower: true });

  await world.produce('c', 'd');
  await world.commit(4, (await world.fetch({ asksForAll })).committedLeaderEpoch);
  expect(await world.fetch()).toMatchObject({ committedOffset: 4 });
});

it('an old epoch in a commit before the loss does not rewind the group to that epoch', async () => {
  const world = new Application('librdkafka');
  const epoch = await world.begin();
  await world.reboot();
  await world.produce('c', 'd');
  await world.commit(4, epoch);

  await world.reboot({ losesPower: true });
  expect(await world.fetch()).toMatchObject({ committedOffset: 4 });
});

it("the epoch in the cached metadata of platformatic's producer does not lower a transaction's commit", async () => {
  const world = new Application('platformatic');
  const epoch = await world.begin();
  await world.reboot({ losesPower: true });
  await world.produce('c', 'd');

  await world.introduce();
  const options = { transactionalId: 'id', transactionTimeoutMs: 900_000, retryTimeoutMs: SOON_MS };
  const producer = new TransactionalProducer(world.client, { ...options, transactionVersion: 2 });
  await world.finish(producer.init().then(() => producer.sendOffsets(groupId, [{ ...ORDERS, offset: 4 }], epoch)));
  await world.finish(producer.commitOrThrow());
  await world.run(1000);
  expect(await world.fetch()).toMatchObject({ committedOffset: 4 });
});
