import { connect } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const BROKER = 4;
const LOGGER = 8;
const CLIENT_METRICS = 16;
const GROUP = 32;
const SET = 0;
const DELETE = 1;
const { NONE, INVALID_CONFIG, INVALID_REQUEST } = ErrorCode;

type Change = [name: string, operation: number, value: string | null];

async function alter(client: RawClient, resourceType: number, resourceName: string, ...changes: Change[]) {
  const configs = changes.map(([name, configOperation, value]) => ({ name, configOperation, value }));
  const { responses } = await client.request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType, resourceName, configs }],
  });
  return [responses[0]?.errorCode, responses[0]?.errorMessage];
}

async function describeOne(client: RawClient, resourceType: number, resourceName: string, key: string) {
  const { results } = await client.request(api.describeConfigs, 4, {
    resources: [{ resourceType, resourceName, configurationKeys: [key] }],
    includeSynonyms: true,
    includeDocumentation: true,
  });
  return results[0]?.configs[0];
}

describe('a non-list broker config', () => {
  it.each([
    [2, 'append'],
    [3, 'subtract'],
  ])('cannot be altered with the APPEND or SUBTRACT operation (operation type %i)', async (operation, word) => {
    const client = await (await startTestBroker()).connect();
    expect(await alter(client, BROKER, '', ['log.retention.ms', operation, '1'])).toEqual([
      INVALID_CONFIG,
      expect.stringContaining(`${word}: log.retention.ms is not a list`),
    ]);
  });
});

it('the broker validates configs before the controller checks them against the cluster state', async () => {
  const client = await (await startTestBroker()).connect();
  const minimum: Change = ['min.insync.replicas', SET, '2'];
  expect(await alter(client, BROKER, '1', minimum, ['node.id', SET, '3'])).toEqual([
    INVALID_REQUEST,
    expect.stringMatching(/node\.id .*restart/),
  ]);
  expect((await alter(client, BROKER, '1', minimum))[0]).toBe(INVALID_CONFIG);
});

it('the broker logs a message once when a client alters a config that has no effect in Samsa', async () => {
  const lines: string[] = [];
  const client = await (await startTestBroker({}, undefined, lines)).connect();
  await alter(client, BROKER, '', ['num.io.threads', SET, '16'], ['log.retention.ms', SET, '1000000000']);
  await alter(client, BROKER, '', ['num.io.threads', SET, '8']);
  await alter(client, BROKER, '1', ['num.network.threads', SET, '4'], ['background.threads', SET, '12']);
  expect(lines.filter((line) => line.startsWith('Samsa recognizes'))).toEqual([
    'Samsa recognizes num.io.threads, but does not use it yet.',
    'Samsa recognizes background.threads, num.network.threads, but does not use them yet.',
  ]);
});

it('a topic config that is set on a broker causes a warning that names the matching broker config', async () => {
  const lines: string[] = [];
  const client = await (await startTestBroker({}, undefined, lines)).connect();
  await alter(client, BROKER, '', ['cleanup.policy', SET, 'compact']);
  expect(lines).toContainEqual(expect.stringMatching(/^cleanup.policy has no effect.* set log\.cleanup\.policy/));
});

describe('loggers', () => {
  it('can have their level changed at runtime, and child loggers inherit the new level', async () => {
    const client = await (await startTestBroker()).connect();
    const level = async (name: string) => (await describeOne(client, LOGGER, '1', name))?.value;
    expect(await level('root')).toBe('INFO');
    expect(await alter(client, LOGGER, '1', ['root', SET, 'ERROR'])).toEqual([NONE, null]);
    expect(await level('samsa.network')).toBe('ERROR');
    expect(await alter(client, LOGGER, '1', ['samsa.network', SET, 'TRACE'])).toEqual([NONE, null]);
    expect([await level('samsa.network'), await level('samsa.log')]).toEqual(['TRACE', 'ERROR']);
    expect(await alter(client, LOGGER, '1', ['samsa.network', DELETE, null])).toEqual([NONE, null]);
    expect(await level('samsa.network')).toBe('ERROR');
  });

  it('apply a new log level immediately', async () => {
    const lines: string[] = [];
    const samsa = await startTestBroker({}, undefined, lines);
    const client = await samsa.connect();
    const refused = async () => {
      const socket = connect(samsa.port, '127.0.0.1');
      await new Promise((resolve) => socket.once('close', resolve));
    };
    await alter(client, BROKER, '', ['max.connections.per.ip', SET, '1']);
    await refused();
    expect(lines.filter((line) => line.includes('max.connections.per.ip of 1'))).toHaveLength(1);
    await alter(client, LOGGER, '1', ['samsa.network', SET, 'FATAL']);
    await refused();
    expect(lines.filter((line) => line.includes('max.connections.per.ip of 1'))).toHaveLength(1);
  });

  // Error codes match Apache Kafka's for the same requests.
  it.each<[string, Change, number, RegExp]>([
    ['1', ['nosuch', SET, 'INFO'], INVALID_CONFIG, /no logger nosuch/],
    ['1', ['root', SET, 'debug'], INVALID_CONFIG, /root .* debug; .*DEBUG/],
    ['1', ['root', DELETE, null], INVALID_REQUEST, /root logger .* set a level/],
    ['1', ['root', 2, 'INFO'], INVALID_REQUEST, /operation 2; .*SET/],
    ['2', ['root', SET, 'INFO'], INVALID_REQUEST, /node 1; .* node 2/],
    ['x', ['root', SET, 'INFO'], INVALID_REQUEST, /'x' is not a node ID/],
  ])('reject an invalid change for node %s: %j', async (node, change, errorCode, message) => {
    const client = await (await startTestBroker()).connect();
    expect(await alter(client, LOGGER, node, change)).toEqual([errorCode, expect.stringMatching(message)]);
  });
});

describe('a client metrics subscription', () => {
  it('is described with both its explicit and its default configs, and is listed only while it has at least one explicit config', async () => {
    const client = await (await startTestBroker()).connect();
    const listed = async () => {
      const { configResources } = await client.request(api.listConfigResources, 0, {});
      return configResources.map(({ resourceName }) => resourceName);
    };
    expect(await alter(client, CLIENT_METRICS, 'sub', ['interval.ms', SET, '100'])).toEqual([NONE, null]);
    expect(await describeOne(client, CLIENT_METRICS, 'sub', 'interval.ms')).toMatchObject({
      value: '100',
      configSource: 7,
      configType: 3,
      synonyms: [{ name: 'interval.ms', value: '100', source: 7 }],
    });
    expect(await describeOne(client, CLIENT_METRICS, 'sub', 'match')).toMatchObject({ value: '', configSource: 5 });
    expect(await listed()).toEqual(['sub']);
    await alter(client, CLIENT_METRICS, 'sub', ['interval.ms', DELETE, null]);
    expect(await listed()).toEqual([]);
  });

  it.each<[Change, number, RegExp]>([
    [['interval.ms', SET, '99'], INVALID_REQUEST, /interval\.ms=99 .*100 to 3600000/],
    [['match', SET, 'nope=x'], INVALID_CONFIG, /'nope=x'.*client_id/],
    [['match', SET, 'client_id=['], INVALID_CONFIG, /'client_id=\['/],
    [['nope', SET, '1'], INVALID_REQUEST, /'nope'.*interval\.ms/],
    [['metrics', 2, 'a.'], INVALID_CONFIG, /metrics is not a list.*APPEND/],
  ])('rejects the invalid change %j', async (change, errorCode, message) => {
    const client = await (await startTestBroker()).connect();
    expect(await alter(client, CLIENT_METRICS, 'sub', change)).toEqual([errorCode, expect.stringMatching(message)]);
  });
});

describe('group configs', () => {
  it("override the broker's defaults, within the limits that the broker allows", async () => {
    const client = await (await startTestBroker({ 'group.consumer.session.timeout.ms': '46000' })).connect();
    const key = 'consumer.session.timeout.ms';
    expect(await describeOne(client, GROUP, 'g', key)).toMatchObject({
      value: '46000',
      configSource: 4,
      synonyms: [
        { name: `group.${key}`, value: '46000', source: 4 },
        { name: `group.${key}`, value: '45000', source: 5 },
      ],
    });
    expect(await alter(client, GROUP, 'g', [key, SET, '50000'])).toEqual([NONE, null]);
    const described = await describeOne(client, GROUP, 'g', key);
    expect(described).toMatchObject({ value: '50000', configSource: 8 });
    expect(described?.documentation).toBe('Valid values: a 32-bit integer, at least 1. Default: 45000.');
    expect(await alter(client, GROUP, 'g', [key, SET, '60001'])).toEqual([
      INVALID_CONFIG,
      expect.stringMatching(`^${key}=60001 .*45000.*60000`),
    ]);
    // Apache Kafka 4.4.0 returns this error even though the config is a list.
    const tags = 'streams.rack.aware.assignment.tags';
    expect(await alter(client, GROUP, 'g', [tags, 2, 'zone'])).toEqual([
      INVALID_CONFIG,
      expect.stringMatching(/assignment\.tags is not a list.*APPEND/),
    ]);
  });
});

describe('broker configs', () => {
  it('are rejected if they are invalid or cannot be updated dynamically', async () => {
    const client = await (await startTestBroker()).connect();
    const threads = await alter(client, BROKER, '', ['num.io.threads', SET, '20']);
    expect(threads).toEqual([INVALID_REQUEST, expect.stringMatching(/num\.io\.threads .*8 to 20.*4 to 16/)]);
    expect(await alter(client, BROKER, '1', ['listeners', SET, 'PLAINTEXT://:1'])).toEqual([
      INVALID_REQUEST,
      'Samsa cannot update listeners dynamically; set it in the broker configuration and restart',
    ]);
    expect(await alter(client, BROKER, '', ['super.users', SET, 'User:ada'])).toEqual([
      INVALID_REQUEST,
      'Samsa cannot update super.users dynamically; set it in the broker configuration and restart',
    ]);
    expect(await alter(client, BROKER, '2', ['log.cleaner.threads', SET, '2'])).toEqual([
      INVALID_REQUEST,
      expect.stringMatching(/node 1; .* node 2/),
    ]);
  });

  it.each([
    ['principal.builder.class', 'principal.builder.class'],
    ['listener.name.plaintext.principal.builder.class', 'principal.builder.class'],
    ['listener.name.plaintext.ssl.engine.factory.class', 'ssl.engine.factory.class'],
    ['metric.reporters', 'metric.reporters'],
  ])('are rejected if %s names an unknown class', async (name, key) => {
    const client = await (await startTestBroker()).connect();
    expect(await alter(client, BROKER, '1', [name, SET, 'com.example.Shop'])).toEqual([
      INVALID_REQUEST,
      expect.stringMatching(`^${key} .*com.example.Shop`),
    ]);
  });

  it("are accepted if they name Apache Kafka's default classes", async () => {
    const client = await (await startTestBroker()).connect();
    const security = 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder';
    const changes: Change[] = [
      ['principal.builder.class', SET, security],
      ['metric.reporters', SET, 'org.apache.kafka.common.metrics.JmxReporter'],
    ];
    expect(await alter(client, BROKER, '1', ...changes)).toEqual([NONE, null]);
    expect(await alter(client, BROKER, '1', ['metric.reporters', SET, ''])).toEqual([NONE, null]);
  });

  it('that limit connections apply to new connections until the limits are removed', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const isAccepted = async () => {
      const socket = connect(samsa.port, '127.0.0.1');
      onTestFinished(() => void socket.destroy());
      const outcome = await Promise.race([
        new Promise((resolve) => socket.once('close', () => resolve(false))),
        // A round trip on the existing connection ensures that the server has already processed the new connection.
        new Promise((resolve) => socket.once('connect', resolve))
          .then(() => client.request(api.apiVersions, 0, {}))
          .then(() => client.request(api.apiVersions, 0, {}))
          .then(() => true),
      ]);
      socket.destroy();
      return outcome;
    };
    await alter(client, BROKER, '', ['max.connections', SET, '1']);
    expect(await isAccepted()).toBe(false);
    await alter(client, BROKER, '', ['max.connections', DELETE, null]);
    expect(await isAccepted()).toBe(true);
  });

  it('are not altered if a request lists the same resource twice', async () => {
    const client = await (await startTestBroker()).connect();
    const resource = { resourceType: BROKER, resourceName: '', configs: [] };
    const { responses } = await client.request(api.incrementalAlterConfigs, 1, { resources: [resource, resource] });
    expect(responses.map(({ errorCode }) => errorCode)).toEqual([INVALID_REQUEST, INVALID_REQUEST]);
  });
});

it("CreateTopics returns config values verbatim; DescribeConfigs returns them in Kafka's canonical form", async () => {
  const client = await (await startTestBroker()).connect();
  const configs = [{ name: 'min.cleanable.dirty.ratio', value: '0' }];
  const { topics } = await client.request(api.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, configs }],
  });
  const responded = topics[0]?.configs?.find(({ name }) => name === 'min.cleanable.dirty.ratio');
  expect(responded?.value).toBe('0');
  expect((await describeOne(client, 2, 'orders', 'min.cleanable.dirty.ratio'))?.value).toBe('0.0');
});

describe('config resources', () => {
  it('can be listed by type, and all types are listed if none is given', async () => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
    await alter(client, GROUP, 'g', ['share.isolation.level', SET, 'read_committed']);
    const list = async (...resourceTypes: number[]) => {
      const { errorCode, configResources } = await client.request(api.listConfigResources, 1, { resourceTypes });
      return errorCode === NONE ? configResources.map((each) => [each.resourceType, each.resourceName]) : errorCode;
    };
    expect(await list()).toEqual([
      [2, 'orders'],
      [BROKER, '1'],
      [LOGGER, '1'],
      [GROUP, 'g'],
    ]);
    expect(await list(GROUP)).toEqual([[GROUP, 'g']]);
    expect(await list(BROKER, 99)).toBe(ErrorCode.UNSUPPORTED_VERSION);
  });
});
