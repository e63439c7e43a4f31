/** A restore keeps the jobs that the original cluster's retention has spared. */
import { expect, it } from 'vitest';
import { readTopics } from '../../../src/admin/copy/topics.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { prepareQueue } from '../../../src/client/share/queue-settings.ts';
import { alterShareOffsets } from '../../../src/client/share/share-offsets.ts';
import { type Site, Sites } from './sites.ts';

const MONTH_MS = 30 * 86_400_000;
const EAGER = { 'log.retention.check.interval.ms': '10', 'log.initial.task.delay.ms': '0' };
const HOUR = { 'log.retention.hours': '1', 'log.retention.bytes': '1' };

/** Backs up the queue `jobs`, which has a month-old job in `topic` and has never had a worker. */
async function backedUp({ topic = 'jobs', configs = {}, source = {}, target = {} }) {
  const world = new Sites(1);
  const old = await world.open(source);
  const fresh = await world.open({ ...EAGER, ...target });
  await world.finish(ensureTopic(old.cluster, { name: topic, numPartitions: 1, configs }));
  await world.finish(prepareQueue(old.cluster, 'jobs', {}, () => {}));
  if (topic !== 'jobs') {
    await world.finish(alterShareOffsets(old.cluster, 'jobs', [{ topic, partition: 0, offset: 0 }]));
  }
  const timestamp = Math.floor(world.time.now()) - MONTH_MS;
  await world.finish(new Producer(old.cluster).send(topic, [{ value: '"old"', timestamp }]));
  await world.backUp(old);

  const configsAt = async ({ cluster }: Site) =>
    (await world.finish(readTopics(cluster, (name) => name === topic)))[0]!;
  return { world, fresh, configsAt };
}

it.each([
  { what: 'with the defaults' },
  { what: 'with --topics', topics: ['jobs'] },
  { what: 'from brokers with a retention', source: HOUR },
  { what: 'into brokers with a retention', target: HOUR },
  { what: 'in a topic with another name than its queue', topic: 'orders' },
])('an old job needs no flag, and outlasts the restore $what', async ({ topics = [], topic = 'jobs', ...settings }) => {
  const { world, fresh } = await backedUp({ topic, ...settings });
  await world.restore(fresh, { topics });
  await world.run(1000);
  expect(world.nodes[1]!.broker.replicas.find(topic, 0)!.log).toMatchObject({ logStartOffset: 0, logEndOffset: 1 });
});

it.each([
  { what: 'its topic has its own retention', configs: { 'retention.ms': '3600000' }, options: {} },
  { what: '-c sets a retention', options: { configs: new Map([['retention.ms', '3600000']]) } },
  { what: 'its topic is restored without the queue', options: { renames: new Map([['jobs', 'copy']]) } },
])('an old job needs --allow-expired if $what', async ({ configs = {}, options }) => {
  const { world, fresh } = await backedUp({ configs });
  await expect(world.restore(fresh, options)).rejects.toThrow('--allow-expired');
});

it("the dead-letter topic that awaits a queue's first worker stores no inherited retention", async () => {
  const world = new Sites(1);
  const old = await world.open(HOUR);
  const fresh = await world.open({});
  for (const name of ['jobs', 'dlq.jobs']) await world.finish(ensureTopic(old.cluster, { name, numPartitions: 1 }));
  await world.finish(prepareQueue(old.cluster, 'jobs', {}, () => {}));
  await world.backUp(old);

  await world.restore(fresh);
  const [topic] = await world.finish(readTopics(fresh.cluster, (name) => name === 'dlq.jobs'));
  expect(topic!.configs).toEqual({});
});

it("a queue's topic keeps the unlimited retention of its original brokers", async () => {
  const { world, fresh, configsAt } = await backedUp({ source: { 'log.retention.ms': '-1' } });
  await world.restore(fresh);
  expect((await configsAt(fresh)).configs).toEqual({ 'retention.ms': '-1' });
});
