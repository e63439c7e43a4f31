/** Tests the share consumer against one broker, in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { PacedLink } from '../../src/client/connection/paced-link.ts';
import { prepareQueue } from '../../src/client/share/queue-settings.ts';
import { ShareConsumer } from '../../src/client/share/share-consumer.ts';
import { GROUP, Scene, TOPIC } from '../broker/share/scene.ts';

test('a record lock is considered lost as soon as the connection closes, rather than at the next request', () =>
  Scene.of({ broker: { 'offsets.topic.num.partitions': '1' } }, async (scene) => {
    await scene.produce(1);
    const consumer = new ShareConsumer(scene.client, { groupId: GROUP, topics: [TOPIC] });
    const [delivery] = await consumer.receive({ max: 1 });
    await scene.crash();
    expect(delivery!.lock.refusal?.message).toMatch(/was lost: .*connection/);
    consumer.abandon();
  }));

test('a new queue waits until all brokers have applied its offset reset config, even if another worker set that config', () =>
  Scene.of({ broker: { 'offsets.topic.num.partitions': '1' } }, async (scene) => {
    await scene.configure({ 'share.isolation.level': 'read_committed' });
    const { send } = PacedLink.prototype;
    const spy = vi.spyOn(PacedLink.prototype, 'send');
    onTestFinished(() => spy.mockRestore());
    // The first broker to be queried has the new configs. The next responses come from a broker whose metadata is out
    // of date.
    const resets = ['earliest', 'latest', 'latest', 'earliest'];
    spy.mockImplementation(async function (this: PacedLink, ...request) {
      const response = await send.apply(this, request);
      for (const config of Object(response).results?.[0].configs ?? []) {
        if (config.name === 'share.auto.offset.reset') config.value = resets.shift();
      }
      return response;
    });
    await prepareQueue(scene.client, GROUP, {}, () => {});
    expect(resets).toEqual([]);
  }));
