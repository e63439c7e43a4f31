import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { anyVoterElectsUncleanly } from '../../../src/broker/metadata/control/topic-configs.ts';
import { requestsTo } from '../../support/controller.ts';
import { config, TestNode } from './test-node.ts';

const { TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP } = ConfigResourceType;
const { SET, DELETE, APPEND, SUBTRACT } = AlterConfigOp;

let test: TestNode;
beforeEach(async () => {
  test = new TestNode();
  await test.startBroker();
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [] };
  const configs = [{ name: 'retention.ms', value: '5' }];
  await requestsTo(test.node.controller).createTopics({ topics: [{ ...topic, configs }], validateOnly: false });
});
afterEach(async () => {
  await test.node.close();
  test.remove();
});

async function alter(resourceType: number, resourceName: string, ...ops: [string, number, string | null][]) {
  const configs = ops.map(([name, configOperation, value]) => ({ name, configOperation, value }));
  const [result] = await requestsTo(test.node.controller).incrementalAlterConfigs(
    [{ resourceType, resourceName, configs }],
    false,
  );
  return result?.error === null ? null : [result?.error.error, result?.error.message];
}

const configsOf = (type: number, name: string) => Object.fromEntries(test.node.image().configs(type, name));

it("a broker knows that unclean elections are possible if only a voter's own config allows them", async () => {
  const key = 'unclean.leader.election.enable';
  const isPossible = (...ids: number[]) => {
    const voters = ids.map((voterId) => ({ voterId }));
    return anyVoterElectsUncleanly(test.node.image(), { ...config, nodeId: 2 }, voters, 't');
  };
  expect(await alter(BROKER, '1', [key, SET, 'true'])).toBeNull();
  expect(isPossible(3, 2, 1)).toBe(true);
  expect(isPossible(3, 2)).toBe(false);

  expect(await alter(TOPIC, 't', [key, SET, 'false'])).toBeNull();
  expect(isPossible(3, 2, 1)).toBe(false);
});

describe('incrementalAlterConfigs', () => {
  it('sets and deletes the given configs and leaves the others unchanged', async () => {
    expect(await alter(TOPIC, 't', ['segment.ms', SET, '7'], ['retention.ms', DELETE, null])).toBeNull();
    expect(configsOf(TOPIC, 't')).toEqual({ 'segment.ms': '7' });
  });

  it('appends to and subtracts from a list config, starting from its default', async () => {
    expect(await alter(TOPIC, 't', ['cleanup.policy', APPEND, 'compact,delete'])).toBeNull();
    expect(configsOf(TOPIC, 't')).toMatchObject({ 'cleanup.policy': 'delete,compact' });
    expect(await alter(TOPIC, 't', ['cleanup.policy', SUBTRACT, 'delete'])).toBeNull();
    expect(configsOf(TOPIC, 't')).toMatchObject({ 'cleanup.policy': 'compact' });
  });

  it.each([APPEND, SUBTRACT])(
    'does not take quadratic time to append to or subtract from a long list (operation %i)',
    async (operation) => {
      const name = 'leader.replication.throttled.replicas';
      const list = (prefix: number) => Array.from({ length: 1000 }, (_, i) => `${prefix}:${i}`).join();
      await alter(TOPIC, 't', [name, SET, list(1)]);
      const { includes } = Array.prototype;
      let searchedElements = 0;
      // `vi.spyOn` cannot be used here, because the spy itself searches arrays.
      Array.prototype.includes = function (this: unknown[], ...args) {
        searchedElements += this.length;
        return includes.apply(this, args);
      };
      try {
        expect(await alter(TOPIC, 't', [name, operation, list(2)])).toBeNull();
      } finally {
        Array.prototype.includes = includes;
      }
      expect(searchedElements).toBeLessThan(100_000);
      expect(configsOf(TOPIC, 't')[name]).toBe(operation === APPEND ? `${list(1)},${list(2)}` : list(1));
    },
  );

  it('stores configs for brokers, the cluster default, groups and client metrics', async () => {
    expect(await alter(BROKER, '', ['log.cleaner.threads', SET, '2'])).toBeNull();
    expect(await alter(BROKER, '1', ['log.cleaner.threads', SET, '3'])).toBeNull();
    expect(await alter(GROUP, 'g', ['consumer.session.timeout.ms', SET, '50000'])).toBeNull();
    expect(await alter(CLIENT_METRICS, 'm', ['interval.ms', SET, '1000'])).toBeNull();
    expect(configsOf(BROKER, '')).toMatchObject({ 'log.cleaner.threads': '2' });
    expect(configsOf(BROKER, '1')).toEqual({ 'log.cleaner.threads': '3' });
    expect(configsOf(GROUP, 'g')).toEqual({ 'consumer.session.timeout.ms': '50000' });
    expect(configsOf(CLIENT_METRICS, 'm')).toEqual({ 'interval.ms': '1000' });
  });

  // The error codes and messages come from Kafka's `ConfigurationControlManager`, `ControllerConfigurationValidator`
  // and `ConfigAdminManager`.
  it.each<[number, string, [string, number, string | null], string, RegExp]>([
    [TOPIC, 'none', ['a', SET, '1'], 'UNKNOWN_TOPIC_OR_PARTITION', /'none' does not exist/],
    [TOPIC, '', ['a', SET, '1'], 'INVALID_REQUEST', /topic name is empty/],
    [TOPIC, 't', ['no.such', SET, '1'], 'INVALID_CONFIG', /no\.such/],
    [TOPIC, 't', ['a', APPEND, '1'], 'INVALID_CONFIG', /^a is not a list.*APPEND/],
    [TOPIC, 't', ['a', SUBTRACT, '1'], 'INVALID_CONFIG', /^a is not a list.*SUBTRACT/],
    [TOPIC, 't', ['a', SET, null], 'INVALID_REQUEST', /no value for a\./],
    [BROKER, '9', ['a', SET, '1'], 'BROKER_ID_NOT_REGISTERED', /no broker or controller 9/],
    [BROKER, 'x', ['a', SET, '1'], 'INVALID_REQUEST', /'x' is not a broker ID/],
    [GROUP, '', ['a', SET, '1'], 'INVALID_REQUEST', /group ID is empty/],
    [BROKER_LOGGER, '1', ['a', SET, '1'], 'INVALID_REQUEST', /type 8 /],
    [BROKER, '1', ['min.insync.replicas', SET, '2'], 'INVALID_CONFIG', /own min\.insync\.replicas.*eligible leader/],
    [
      BROKER,
      '',
      ['min.insync.replicas', DELETE, null],
      'INVALID_CONFIG',
      /eligible leader.*cluster-wide min\.insync\.replicas/,
    ],
    [TOPIC, 't', ['a', SET, 'x'.repeat(32768)], 'INVALID_CONFIG', / a has 32768 bytes.*32767/],
  ])(
    'rejects an invalid change (resource type %i, name %j, change %j)',
    async (type, name, operation, error, message) => {
      expect(await alter(type, name, operation)).toEqual([error, expect.stringMatching(message)]);
    },
  );

  it('uses the last value of a duplicate key, and rejects a duplicate resource', async () => {
    expect(await alter(TOPIC, 't', ['retention.ms', SET, '1'], ['retention.ms', SET, '2'])).toBeNull();
    expect(test.node.image().configs(TOPIC, 't').get('retention.ms')).toBe('2');
    const resource = { resourceType: TOPIC, resourceName: 't', configs: [] };
    const results = await requestsTo(test.node.controller).incrementalAlterConfigs([resource, resource], false);
    expect(results.map(({ error }) => error?.message)).toEqual([expect.stringMatching(/'t' more than once/)]);
  });

  it('alters the valid resources even if others fail', async () => {
    const change = (resourceName: string) => ({
      resourceType: TOPIC,
      resourceName,
      configs: [{ name: 'segment.ms', configOperation: SET, value: '1' }],
    });
    const results = await requestsTo(test.node.controller).incrementalAlterConfigs(
      [change('none'), change('t')],
      false,
    );
    expect(results.map(({ error }) => error?.error ?? null)).toEqual(['UNKNOWN_TOPIC_OR_PARTITION', null]);
    expect(configsOf(TOPIC, 't')).toMatchObject({ 'segment.ms': '1' });
  });
});

describe('alterConfigs', () => {
  it('removes configs that are not in the request', async () => {
    const resource = { resourceType: TOPIC, resourceName: 't', configs: [{ name: 'segment.ms', value: '9' }] };
    await requestsTo(test.node.controller).alterConfigs([resource], true);
    expect(configsOf(TOPIC, 't')).toEqual({ 'retention.ms': '5' });
    await requestsTo(test.node.controller).alterConfigs([resource], false);
    expect(configsOf(TOPIC, 't')).toEqual({ 'segment.ms': '9' });
  });
});

describe('allocateProducerIds', () => {
  it('returns blocks of 1000 IDs that are never reused, even after a restart', async () => {
    const { controller } = test.node;
    const brokerEpoch = test.life.epoch;
    const blocks = await Promise.all([1, 2].map(() => requestsTo(controller).allocateProducerIds(1, brokerEpoch)));
    expect(blocks).toEqual([
      { first: 0, count: 1000 },
      { first: 1000, count: 1000 },
    ]);
    await test.stopBroker();
    await test.startBroker();
    const next = await requestsTo(test.node.controller).allocateProducerIds(1, test.life.epoch);
    expect(next).toEqual({ first: 2000, count: 1000 });
  });

  it('rejects a stale broker epoch', async () => {
    await expect(requestsTo(test.node.controller).allocateProducerIds(1, 1)).rejects.toMatchObject({
      error: 'STALE_BROKER_EPOCH',
    });
  });
});

it('alterConfigs rejects null values and changes nothing', async () => {
  const configs = [
    { name: 'segment.ms', value: null },
    { name: 'retention.ms', value: '7' },
  ];
  const resource = { resourceType: TOPIC, resourceName: 't', configs };
  const [result] = await requestsTo(test.node.controller).alterConfigs([resource], false);
  expect(result?.error).toMatchObject({
    error: 'INVALID_REQUEST',
    message: expect.stringMatching(/no value for segment\.ms/),
  });
  expect(configsOf(TOPIC, 't')).toEqual({ 'retention.ms': '5' });
});

it('alterClientQuotas reports a duplicate entity, and applies only its first change', async () => {
  const entity = new Map([['user', 'alice']]);
  const results = await requestsTo(test.node.controller).alterClientQuotas({
    alterations: [1, 2].map((value) => ({ entity, ops: [{ key: 'producer_byte_rate', value }] })),
    unknownHosts: new Set(),
    validateOnly: false,
  });
  const message = expect.stringMatching(/user=alice.*more than once/);
  expect(results).toMatchObject([{ error: { error: 'INVALID_REQUEST', message } }]);
  const [quotas] = test.node.image().clientQuotas.values();
  expect(quotas?.values.get('producer_byte_rate')).toBe(1);
});
