/** What the CLI and HTTP report about a change whose response is a timeout, or never arrives. */
import { expect, onTestFinished, test } from 'vitest';
import { startBroker, startCluster } from '../../../src/index.ts';
import { cli } from './support.ts';

const UNKNOWN = 'the outcome is unknown';
const CONFIGS = {
  'http.listeners': 'http://127.0.0.1:0',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

async function call(url: string, method: string, body?: object) {
  const headers = body === undefined ? {} : { 'content-type': 'application/json' };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) ?? null });
  return { status: response.status, text: await response.text() };
}

async function start() {
  const broker = await startBroker({ configs: CONFIGS });
  onTestFinished(() => broker.close());
  const run = (line: string) => cli(broker.port, [...line.split(' '), '-X', 'default.api.timeout.ms=1']);
  await run('topic create t');
  return { broker, run };
}

const FAULTS = [{ error: 'REQUEST_TIMED_OUT' }, { disconnect: true }] as const;

test.each(FAULTS)('a change that meets %j has an unknown outcome', async (fault) => {
  const { broker, run } = await start();
  const clusterId = JSON.parse((await call(`${broker.httpUrl}/v3/clusters`, 'GET')).text).data[0].cluster_id;
  const commands = [
    ['CreateAcls', 'acl add --topic t --principal u -o read'],
    ['AlterUserScramCredentials', 'user add u --password secret'],
    ['IncrementalAlterConfigs', 'config set topic t retention.ms=1d'],
    ['CreateTopics', 'topic create u'],
    ['DeleteTopics', 'topic delete t -y'],
  ] as const;
  const requests = [
    ['IncrementalAlterConfigs', 'PATCH', '/topics/t/configs', { configs: { 'retention.ms': '1' } }],
    ['CreateTopics', 'POST', '/topics', { name: 'u' }],
    ['CreatePartitions', 'PATCH', '/topics/t', { partitions: 20 }],
    ['CreatePartitions', 'PATCH', `/v3/clusters/${clusterId}/topics/t`, { partitions_count: 20 }],
    ['DeleteTopics', 'DELETE', '/topics/t', undefined],
  ] as const;

  for (const [api, line] of commands) {
    const injected = broker.faults.inject({ api, ...fault });
    const { code, stderr } = await run(line);
    expect({ line, code, stderr }).toEqual({ line, code: 1, stderr: expect.stringContaining(UNKNOWN) });
    expect(stderr).not.toContain('was not');
    injected.remove();
  }
  for (const [api, method, path, body] of requests) {
    const injected = broker.faults.inject({ api, ...fault });
    expect((await call(`${broker.httpUrl}${path}`, method, body)).text, path).toContain(UNKNOWN);
    injected.remove();
  }
});

test('a refusal, a validation and a read have no unknown outcome', async () => {
  const { broker, run } = await start();
  const results = [await run('topic create t')];
  broker.faults.inject({ api: 'CreateTopics', error: 'REQUEST_TIMED_OUT' });
  broker.faults.inject({ api: 'DescribeAcls', disconnect: true });
  results.push(await run('topic create u --validate-only'), await run('acl list'));
  expect(results).toMatchObject(Array(3).fill({ code: 1, stderr: expect.not.stringContaining(UNKNOWN) }));
});

test("emptying a topic reports each partition's outcome if one leader does not respond", async () => {
  const cluster = await startCluster({ brokers: 2, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => cluster.close());
  const url = cluster.brokers[0]!.httpUrl;
  await call(`${url}/topics`, 'POST', { name: 't', partitions: 2, replicationFactor: 1 });
  const records = [0, 1].map((partition) => ({ partition, value: 'x' }));
  expect(await call(`${url}/produce`, 'POST', { topic: 't', records })).toMatchObject({ status: 200 });

  (await cluster.leaderOf('t', 1)).faults.inject({ api: 'DeleteRecords', disconnect: true });
  const { status, text } = await call(`${url}/topics/t/messages`, 'DELETE');
  expect(status).toBe(503);
  expect(JSON.parse(text)).toMatchObject({
    detail: expect.stringContaining('records were deleted in t-0; the outcome is unknown in t-1'),
    partitions: [
      { partition: 0, outcome: 'deleted', earliest: 1 },
      { partition: 1, outcome: 'unknown', error: 'NETWORK_EXCEPTION' },
    ],
  });
});
