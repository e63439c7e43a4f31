/**
 * Events that lose no record must not move a group, whichever leader epoch its library commits (`copiers.ts`). The
 * `rolling-upgrade` suite runs the same applications through an upgrade.
 *
 *   --build COMMIT  runs an earlier commit of Samsa, to show that the suite finds its bugs
 */
import { afterAll, describe } from 'vitest';
import { Broker } from '../../harness/broker.ts';
import { buildOf } from '../../harness/earlier-builds.ts';
import { step, suiteOptions } from '../../harness/suite.ts';
import { Copiers } from './copiers.ts';

const { build } = suiteOptions({ build: { type: 'string' } });
const checkout = build === undefined ? undefined : buildOf(build);
const settings = [
  'group.initial.rebalance.delay.ms=0',
  'group.min.session.timeout.ms=1000',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
];

describe('power failures', async () => {
  const broker = await Broker.create({ settings, checkout });
  let copiers: Copiers;
  afterAll(() => Promise.all([copiers?.end(), broker.end()]));

  step('the broker loses power while the topics are empty', async () => {
    await broker.start();
    copiers = new Copiers(broker.address);
    await copiers.createTopics(1);
    await broker.losePower();
    await broker.start();
  });
  step('each record is processed once', () => copiers.round());
  step('the broker loses power during transactions', async () => {
    await broker.losePower();
    await broker.start();
  });
  step('each record is still processed once', () => copiers.round());
});

describe('a takeover from Apache Kafka', async () => {
  const broker = await Broker.create({ kind: 'kafka', settings, checkout });
  let copiers: Copiers;
  afterAll(() => Promise.all([copiers?.end(), broker.end()]));

  step('on Apache Kafka, each record is processed once', async () => {
    await broker.start();
    copiers = new Copiers(broker.address);
    await copiers.createTopics(1);
    await copiers.round();
  });
  step('Samsa starts on its data directory during transactions', async () => {
    await broker.stop();
    broker.kind = 'samsa';
    await broker.start();
  });
  step('each record is still processed once', () => copiers.round());
});
