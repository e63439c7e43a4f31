/**
 * Compares `samsa start --test --kafka-version` with the real release. Each release is started once.
 *
 *   --release VERSION  compares only this release, such as 3.7
 */
import assert from 'node:assert/strict';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { TABLES, versionOf } from '../../../src/embedded/releases/release-table.ts';
import { type Broker, startBroker } from '../../harness/broker.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { featureRelease, folder, pythonWith } from '../../harness/install.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { type Service, startService } from '../../harness/service.ts';
import { scenarioBroker, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { assertActsAs } from './acts-as.ts';
import { observe } from './observe.ts';
import { startRelease } from './start-release.ts';

const WITH_CLIENTS = ['3.7', '3.9', '4.0'];
/** The scenarios of each client, in order. Later ones use the topic, the records and the group of earlier ones. */
const SCENARIOS = {
  java: [
    'createTopic',
    'transaction',
    'classic',
    'consumer',
    'share',

    'configOf3.8',
    'configOf3.9',
    'removedConfig',
    'describeGroupConfigs',
    'alterGroupConfigs',
    'listConfigResources',

    'describeTopics',
    'latestTieredOffset',
    'pendingUploadOffset',
    'describeFencedBrokers',
    'describeMetadataQuorum',
    'listGroupsByType',
    'describeConsumerGroups',
    'describeMissingGroup',
    'describeClassicGroups',
    'describeShareGroups',
    'describeStreamsGroups',
    'listShareGroupOffsets',
    'listTransactionsByDuration',
    'listTransactionsByPattern',
    'enableShareGroups',
  ],
  librdkafka: [
    'transaction',
    'classic',
    'consumer',
    'share',
    'configOf3.8',
    'describeGroupConfigs',
    'describeConsumerGroups',
  ],
};
const ALWAYS_WORK = ['createTopic', 'transaction', 'classic'];

const { release: only } = suiteOptions({ release: { type: 'string' } });
const tables = TABLES.filter((table) => (only ?? versionOf(table)) === versionOf(table));
assert.ok(tables.length > 0, `there is no table for ${only}`);

let clients: Record<keyof typeof SCENARIOS, Service>;
beforeAll(() => {
  clients = {
    java: startJavaService(compileJava('comparison/releases', ['Scenarios']), 'Scenarios', ['-Dlog4j2.level=OFF']),
    librdkafka: startService('librdkafka', [
      pythonWith('clients/librdkafka'),
      folder('comparison/releases/scenarios.py'),
    ]),
  };
});
afterAll(() => {
  for (const client of Object.values(clients)) client.kill();
});

describe.each(tables.map((table) => [versionOf(table), table] as const))('Kafka %s', (kafkaVersion, table) => {
  let kafka: Broker;
  let samsa: Broker;
  beforeAll(async () => {
    // The harness turns retention off, unless it is set.
    const settings = [`log.retention.ms=${table.topicConfigs['retention.ms']}`];
    [kafka, samsa] = await Promise.all([
      startRelease(table.release),
      startBroker({ isTestMode: true, kafkaVersion, settings }),
    ]);
  });
  afterAll(() => Promise.all([kafka?.end(), samsa?.close()]));

  test('has the recorded table, and Samsa has the same APIs, features, config names and topic defaults', async () => {
    const real = { release: table.release, ...(await observe(requesterOf(kafka.address))) };
    assert.deepEqual(real, table);
    assertActsAs(await observe(requesterOf(samsa.address)), real);
  });

  if (!WITH_CLIENTS.includes(kafkaVersion)) return;

  for (const client of ['java', 'librdkafka'] as const) {
    test.each(SCENARIOS[client])(`${client}: %s has the same outcome`, async (scenario) => {
      const expected = await clients[client].ask(`${kafka.address} ${scenario}`);
      console.log(`${kafkaVersion} ${client} ${scenario}: ${expected}`);
      if (ALWAYS_WORK.includes(scenario)) assert.equal(expected, 'done');
      assert.equal(await clients[client].ask(`${samsa.address} ${scenario}`), expected);
    });
  }

  test('the consumers that failed have findings', async () => {
    const findings = () => outputOf(samsaCommand('doctor', '--json', '-b', samsa.address)).catch(String);
    const texts = [/It may need [^"]*share groups \(added in Kafka 4\.2\)/];
    if (kafkaVersion < '4') texts.push(/needs group\.protocol=consumer \(added in Kafka 4\.0\)/);
    for (const text of texts) await until(`the finding ${text}`, async () => text.test(await findings()));
  });
});

test(`group.protocol=consumer works as Kafka ${featureRelease}`, async () => {
  const { address } = await scenarioBroker({ isTestMode: true, kafkaVersion: featureRelease });
  for (const scenario of ['createTopic', 'transaction', 'consumer']) {
    assert.equal(await clients.java.ask(`${address} ${scenario}`), 'done');
  }
  assert.equal(await clients.librdkafka.ask(`${address} consumer`), 'done');
});
