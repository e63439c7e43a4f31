/**
 * `samsa.remote.storage` makes new topics tiered. This default must not appear as a topic override, because declarative
 * tools (Terraform, Strimzi) remove overrides that the user did not declare.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { ALTER_CONFIGS } from '../../../protocol/schema/33-alter-configs.ts';
import { startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const ENABLE = 'remote.storage.enable';
/** Values of Kafka's `ConfigSource` enum. */
const TOPIC_CONFIG = 1;
const DEFAULT_CONFIG = 5;
const INHERITED = { value: 'true', configSource: DEFAULT_CONFIG };
const TOPIC = { resourceType: 2, resourceName: 'orders' };

type Configs = Readonly<Record<string, string>>;
const listOf = (configs: Configs) => Object.entries(configs).map(([name, value]) => ({ name, value }));

async function topicWith(configs: Configs, ofBroker: Configs = {}) {
  const broker = await startBroker({ configs: { 'samsa.remote.storage': 'file:///bucket', ...ofBroker } });
  onTestFinished(() => broker.close());
  const { client } = broker;
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1, configs: listOf(configs) }];
  const [created] = (await client.request(api.createTopics, 7, { topics, timeoutMs: NEVER_MS })).topics;
  return {
    created: created?.configs?.find(({ name }) => name === ENABLE),
    async described() {
      const resources = [{ ...TOPIC, configurationKeys: [ENABLE] }];
      return (await client.request(api.describeConfigs, 4, { resources, includeSynonyms: true })).results[0]
        ?.configs[0];
    },
    async replace(all: Configs) {
      const resources = [{ ...TOPIC, configs: listOf(all) }];
      return (await client.request(ALTER_CONFIGS, 2, { resources })).responses[0];
    },
    async remove(name: string) {
      const resources = [{ ...TOPIC, configs: [{ name, configOperation: 1, value: null }] }];
      return (await client.request(api.incrementalAlterConfigs, 1, { resources })).responses[0];
    },
  };
}

describe('a topic that is tiered by default', () => {
  it('reports remote.storage.enable as a default value in CreateTopics and DescribeConfigs', async () => {
    const topic = await topicWith({});
    expect(topic.created).toMatchObject(INHERITED);
    expect(await topic.described()).toMatchObject({ ...INHERITED, synonyms: [] });
  });

  it('stays tiered when its configs are replaced or remote.storage.enable is deleted', async () => {
    const topic = await topicWith({});
    expect(await topic.replace({ 'retention.ms': '1000' })).toMatchObject({ errorCode: 0 });
    expect(await topic.remove(ENABLE)).toMatchObject({ errorCode: 0 });
    // If omitting `remote.storage.enable` disabled tiering, this request would delete the remote records.
    expect(await topic.replace({ 'remote.log.delete.on.disable': 'true' })).toMatchObject({ errorCode: 0 });
    expect(await topic.described()).toMatchObject(INHERITED);
  });

  it("accepts a total retention below the broker's default local retention, but rejects one below the topic's own local retention", async () => {
    const topic = await topicWith({}, { 'log.local.retention.ms': '5000', 'log.remote.copy.lag.ms': '2000' });
    expect(await topic.replace({ 'retention.ms': '1000' })).toMatchObject({ errorCode: 0 });
    expect(await topic.replace({ 'retention.ms': '1000', 'local.retention.ms': '5000' })).toMatchObject({
      errorCode: ErrorCode.INVALID_CONFIG,
    });
  });

  it('stays tiered unless tiering is explicitly disabled, and an attempt to enable compaction fails with an explanation', async () => {
    const topic = await topicWith({});
    const compacted = { 'cleanup.policy': 'compact' };
    expect((await topic.replace(compacted))?.errorMessage).toMatch(
      /samsa\.remote\.storage.*remote\.storage\.enable=false/,
    );
    expect(await topic.replace({ [ENABLE]: 'false' })).toMatchObject({ errorCode: ErrorCode.INVALID_CONFIG });
    const disabled = { [ENABLE]: 'false', 'remote.log.delete.on.disable': 'true' };
    expect(await topic.replace({ ...compacted, ...disabled })).toMatchObject({ errorCode: 0 });
    expect(await topic.described()).toMatchObject({ value: 'false', configSource: TOPIC_CONFIG });
  });
});

describe('a topic that sets remote.storage.enable=true', () => {
  it('reports that config as a topic override, and reports it as a default value once the override is deleted', async () => {
    const topic = await topicWith({ [ENABLE]: 'true' });
    expect([topic.created, await topic.described()]).toMatchObject(
      Array(2).fill({ value: 'true', configSource: TOPIC_CONFIG }),
    );
    expect(await topic.remove(ENABLE)).toMatchObject({ errorCode: 0 });
    expect(await topic.described()).toMatchObject(INHERITED);
  });

  it('cannot have that config removed unless the broker tiers topics by default, as in Kafka', async () => {
    const topic = await topicWith({ [ENABLE]: 'true' }, { 'samsa.remote.storage.for.new.topics': 'false' });
    expect((await topic.replace({}))?.errorMessage).toContain('remote.log.delete.on.disable=true');
  });
});
