import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { describe, expect, onTestFinished, test } from 'vitest';
import { JsonStream } from '../../../src/services/http/rest-proxy/v3/json-stream.ts';
import { cli } from '../../cli/commands/support.ts';
import { eventually } from '../../support/eventually.ts';
import { metric, sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

async function clusterOf(http: TestHttp): Promise<string> {
  const { body } = await http.call('GET', '/v3/clusters');
  expect(body).toMatchObject({ kind: 'KafkaClusterList', metadata: { next: null }, data: [{ kind: 'KafkaCluster' }] });
  return `/v3/clusters/${body.data[0].cluster_id}`;
}

const base64 = (text: string) => Buffer.from(text).toString('base64');

describe('REST Proxy v3', () => {
  test('describes the cluster and brokers, with working links', async () => {
    const http = await startHttp();
    const cluster = await clusterOf(http);
    const { body } = await http.call('GET', cluster);
    expect(body.metadata.self).toBe(`${http.url}${cluster}`);
    const brokers = await http.call('GET', new URL(body.brokers.related).pathname);
    expect(brokers.body.data).toMatchObject([
      { kind: 'KafkaBroker', broker_id: 1, host: '127.0.0.1', port: http.port },
    ]);
    expect((await http.call('GET', `${cluster}/brokers/1`)).body.broker_id).toBe(1);
    for (const path of ['brokers/2', 'brokers/2/configs']) {
      expect(await http.call('GET', `${cluster}/${path}`)).toMatchObject({ status: 404, body: { error_code: 404 } });
    }
    expect(await http.call('GET', '/v3/clusters/other/topics')).toMatchObject({
      status: 404,
      body: { error_code: 404, message: expect.stringContaining('no cluster other') },
    });
  });

  test('creates, describes and deletes topics, and adds partitions to them', async () => {
    const http = await startHttp();
    const topics = `${await clusterOf(http)}/topics`;
    const wanted = {
      topic_name: 'topic-1',
      partitions_count: 2,
      replication_factor: 1,
      configs: [{ name: 'cleanup.policy', value: 'compact' }],
    };
    expect(await http.call('POST', topics, { ...wanted, validate_only: true })).toMatchObject({ status: 201 });
    expect((await http.call('GET', topics)).body.data).toEqual([]);
    const described = {
      kind: 'KafkaTopic',
      topic_name: 'topic-1',
      partitions_count: 2,
      replication_factor: 1,
      is_internal: false,
    };
    expect(await http.call('POST', topics, wanted)).toMatchObject({ status: 201, body: described });
    expect(await http.call('POST', topics, wanted)).toMatchObject({
      status: 400,
      body: { error_code: 40_002, message: "Topic 'topic-1' already exists." },
    });
    expect((await http.call('GET', topics)).body.data).toMatchObject([described]);
    expect((await http.call('PATCH', `${topics}/topic-1`, { partitions_count: 3 })).body.partitions_count).toBe(3);
    const { body: partitions } = await http.call('GET', `${topics}/topic-1/partitions`);
    expect(partitions.data.map(({ partition_id: id }: { partition_id: number }) => id)).toEqual([0, 1, 2]);
    expect((await http.call('GET', `${topics}/topic-1/partitions/2/replicas`)).body.data).toMatchObject([
      { kind: 'KafkaReplica', partition_id: 2, broker_id: 1, is_leader: true, is_in_sync: true },
    ]);
    expect((await http.call('GET', `${topics}/topic-1/partitions/9`)).status).toBe(404);
    expect((await http.call('DELETE', `${topics}/topic-1`)).status).toBe(204);
    expect(await http.call('GET', `${topics}/topic-1`)).toMatchObject({ status: 404, body: { error_code: 40_403 } });
    expect(await http.call('POST', topics, {})).toMatchObject({ status: 400, body: { error_code: 400 } });
  });

  test('supports topic, broker and cluster-wide configs', async () => {
    const http = await startHttp();
    const cluster = await clusterOf(http);
    await http.call('POST', '/topics', { name: 't' });
    const configs = `${cluster}/topics/t/configs`;
    expect((await http.call('PUT', `${configs}/retention.ms`, { value: '1000' })).status).toBe(204);
    expect((await http.call('GET', `${configs}/retention.ms`)).body).toMatchObject({
      kind: 'KafkaTopicConfig',
      topic_name: 't',
      name: 'retention.ms',
      value: '1000',
      is_default: false,
      is_read_only: false,
      is_sensitive: false,
      source: 'DYNAMIC_TOPIC_CONFIG',
    });
    const data = [
      { name: 'retention.ms', operation: 'DELETE' },
      { name: 'cleanup.policy', value: 'compact' },
    ];
    expect((await http.call('POST', `${configs}:alter`, { data })).status).toBe(204);
    const { body } = await http.call('GET', configs);
    const byName = new Map(body.data.map((each: { name: string }) => [each.name, each]));
    expect(byName.get('retention.ms')).toMatchObject({
      value: '604800000',
      is_default: true,
      source: 'DEFAULT_CONFIG',
    });
    expect(byName.get('cleanup.policy')).toMatchObject({ value: 'compact', is_default: false });
    expect((await http.call('DELETE', `${configs}/cleanup.policy`)).status).toBe(204);
    expect((await http.call('GET', `${configs}/cleanup.policy`)).body.value).toBe('delete');
    expect(await http.call('PUT', `${configs}/retention.ms`, { value: 'soon' })).toMatchObject({
      status: 400,
      body: { error_code: 40_002 },
    });
    expect((await http.call('PUT', `${cluster}/broker-configs/log.cleaner.threads`, { value: 2 })).status).toBe(204);
    expect((await http.call('GET', `${cluster}/brokers/1/configs/log.cleaner.threads`)).body).toMatchObject({
      value: '2',
      source: 'DYNAMIC_DEFAULT_BROKER_CONFIG',
    });
  });

  test('describes groups, their members and their lag', async () => {
    const http = await startHttp();
    const groups = `${await clusterOf(http)}/consumer-groups`;
    await cli(http.port, ['produce', 't'], { stdin: 'a\nb\nc\n' });
    await cli(http.port, ['consume', 't', '-G', 'g', '-c', '1']);
    expect((await http.call('GET', groups)).body.data).toMatchObject([
      { kind: 'KafkaConsumerGroup', consumer_group_id: 'g', state: 'EMPTY', type: 'CONSUMER' },
    ]);
    expect((await http.call('GET', `${groups}/g/lags`)).body.data).toMatchObject([
      { kind: 'KafkaConsumerLag', topic_name: 't', partition_id: 0, current_offset: 1, log_end_offset: 3, lag: 2 },
    ]);
    expect((await http.call('GET', `${groups}/g/lag-summary`)).body).toMatchObject({
      max_lag: 2,
      total_lag: 2,
      max_lag_topic_name: 't',
    });
    expect((await http.call('GET', `${groups}/g/consumers`)).body.data).toEqual([]);
    expect((await http.call('GET', `${groups}/nobody`)).status).toBe(404);
  });

  test('returns working links to a group member, its assignments and the lag of each partition', async () => {
    const http = await startHttp();
    const cluster = await clusterOf(http);
    await http.call('POST', '/produce', { topic: 't', value: 'x' });
    await http.call('POST', '/groups/g/offsets', { topic: 't', to: 'earliest' });
    const member = await Client.open(`${http.url}/topics/t/consume/ws?group=g&offset=earliest`);
    member.send({ type: 'permit', count: 1 });
    await member.until(({ type }) => type === 'message');
    const follow = async (url: string) => (await http.call('GET', new URL(url).pathname)).body;
    const [consumer] = (await http.call('GET', `${cluster}/consumer-groups/g/consumers`)).body.data;
    expect(await follow(consumer.metadata.self)).toEqual(consumer);
    const [assignment] = (await follow(consumer.assignments.related)).data;
    const at = { cluster_id: cluster.split('/').at(-1), consumer_group_id: 'g', topic_name: 't', partition_id: 0 };
    expect(assignment).toMatchObject({ kind: 'KafkaConsumerAssignment', ...at, consumer_id: consumer.consumer_id });
    expect(await follow(assignment.partition.related)).toMatchObject({ kind: 'KafkaPartition', partition_id: 0 });
    const lag = await follow(assignment.lag.related);
    expect(lag).toMatchObject({ kind: 'KafkaConsumerLag', ...at, log_end_offset: 1 });
    // The expected metadata is from Confluent's API reference.
    expect(lag.metadata).toEqual({
      self: assignment.lag.related,
      resource_name: `crn:///kafka=${at.cluster_id}/consumer-group=g/lag=t/partition=0`,
    });
    expect((await http.call('GET', `${cluster}/consumer-groups/g/consumers/nobody`)).status).toBe(404);
    expect((await http.call('GET', `${cluster}/consumer-groups/g/lags/t/partitions/7`)).status).toBe(404);
  });

  test('ACLs can be managed through the API', async () => {
    const http = await startHttp({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    });
    const acls = `${await clusterOf(http)}/acls`;
    const acl = {
      resource_type: 'TOPIC',
      resource_name: 'topic-',
      pattern_type: 'PREFIXED',
      principal: 'User:alice',
      host: '*',
      operation: 'DESCRIBE',
      permission: 'ALLOW',
    };
    expect((await http.call('POST', acls, acl)).status).toBe(201);
    expect((await http.call('GET', `${acls}?principal=User:alice`)).body.data).toMatchObject([
      { kind: 'KafkaAcl', ...acl },
    ]);
    expect((await http.call('GET', `${acls}?operation=WRITE`)).body.data).toEqual([]);
    expect((await http.call('POST', acls, { ...acl, operation: 'FLY' })).body.error_code).toBe(400);
    expect((await http.call('DELETE', `${acls}?resource_name=topic-`)).body.data).toMatchObject([acl]);
    expect((await http.call('GET', acls)).body.data).toEqual([]);
  });
});

describe('REST Proxy v3: producing', () => {
  const produce = async (http: TestHttp, body: string) => {
    const cluster = await clusterOf(http);
    const response = await fetch(`${http.url}${cluster}/topics/t/records`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    const reports = (await response.text())
      .trimEnd()
      .split('\r\n')
      .map((line) => JSON.parse(line));
    return { status: response.status, reports };
  };

  test('a record stream gets one delivery report per record', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 2 });
    const records = [
      {
        partition_id: 1,
        headers: [{ name: 'h', value: base64('x') }],
        key: { type: 'BINARY', data: base64('k') },
        value: { type: 'JSON', data: { foo: 'bär' } },
        timestamp: '2021-02-05T19:14:42Z',
      },
      { partition_id: 1, value: { type: 'STRING', data: 'text' } },
      { partition_id: 1, value: { type: 'AVRO', data: 1 } },
      { partition_id: 9, value: { type: 'STRING', data: 'x' } },
    ];
    const { status, reports } = await produce(http, records.map((record) => JSON.stringify(record)).join(' \n'));
    expect(status).toBe(200);
    expect(reports).toMatchObject([
      {
        error_code: 200,
        topic_name: 't',
        partition_id: 1,
        offset: 0,
        timestamp: '2021-02-05T19:14:42.000Z',
        key: { type: 'BINARY', size: 1 },
        value: { type: 'JSON', size: 14 },
      },
      { error_code: 200, partition_id: 1, offset: 1, value: { type: 'STRING', size: 4 } },
      { error_code: 42_206 },
      { error_code: 40_403 },
    ]);
    const { body } = await http.call('GET', '/consume?topic=t&partition=1');
    expect(body.messages).toMatchObject([
      { key: 'k', value: '{"foo":"bär"}', headers: { h: 'x' }, timestamp: 1_612_552_482_000 },
      { key: null, value: 'text' },
    ]);
  });

  test('open streams do not block other requests', async () => {
    const http = await startHttp({ 'http.max.in.flight.bytes': '40000', 'http.request.max.bytes': '15000' });
    await http.call('POST', '/topics', { name: 't' });
    const url = `${http.url}${await clusterOf(http)}/topics/t/records`;
    const record = JSON.stringify({ value: { type: 'STRING', data: 'x'.repeat(5000) } });
    const open = async () => {
      const stream = request(url, { method: 'POST', headers: { 'content-type': 'application/json' } });
      onTestFinished(() => void stream.destroy());
      // Write one record and part of the next.
      stream.write(record + record.slice(0, 2000));
      const [response] = (await once(stream, 'response')) as [IncomingMessage];
      const [report] = await once(response, 'data');
      expect(JSON.parse(String(report)).error_code).toBe(200);
      return { stream, response };
    };
    const streams = [];
    for (let opened = 0; opened < 5; opened++) streams.push(await open());
    expect(await metric(http, 'samsa_http_in_flight_bytes')).toBeLessThan(15_000);
    expect((await http.call('POST', '/produce', { topic: 't', value: 'x' })).status).toBe(200);
    for (const { stream, response } of streams) {
      stream.end(record.slice(2000));
      expect(JSON.parse(String((await once(response, 'data'))[0])).error_code).toBe(200);
    }
    await eventually(async () => expect(await metric(http, 'samsa_http_in_flight_bytes')).toBe(0));
  });

  test('an invalid record is reported in order, after the results of earlier records', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    const good = JSON.stringify({ value: { type: 'STRING', data: 'a' } });
    expect((await produce(http, `${good}${good}{"value":`)).reports).toMatchObject([
      { error_code: 200 },
      { error_code: 200 },
      { error_code: 400, message: 'the last record is incomplete' },
    ]);
    expect(await produce(http, '[1]')).toMatchObject({ status: 400, reports: [{ error_code: 400 }] });
    expect((await produce(http, ' ')).status).toBe(400);
  });

  test('a missing topic is not auto-created', async () => {
    const http = await startHttp();
    expect(await produce(http, '{}')).toMatchObject({ status: 404, reports: [{ error_code: 40_403 }] });
  });

  test.each([
    ['at least one record', []],
    ['11 entries; send at most 10', Array.from({ length: 11 }, (_, id) => ({ id: `${id}` }))],
    ['the same id', [{ id: 'a' }, { id: 'a' }]],
  ])('an invalid batch is rejected with "%s"', async (message, entries) => {
    const http = await startHttp();
    const response = await http.call('POST', `${await clusterOf(http)}/topics/t/records:batch`, { entries });
    expect(response).toMatchObject({
      status: 422,
      body: { error_code: 42_208, message: expect.stringContaining(message) },
    });
  });

  test('the response to a batch lists successful and failed records separately', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    const entries = [
      { id: 'a', value: { type: 'STRING', data: '1' } },
      { id: 'b', value: { type: 'BINARY', data: 'no base64' } },
    ];
    const { status, body } = await http.call('POST', `${await clusterOf(http)}/topics/t/records:batch`, { entries });
    expect(status).toBe(207);
    expect(body).toMatchObject({ successes: [{ id: 'a', offset: 0 }], failures: [{ id: 'b', error_code: 400 }] });
  });

  test('JSON objects are extracted from a record stream regardless of chunk boundaries', () => {
    const objects = ['{"a":"}{\\"\\\\"}', '{"b":[{"c":"ä"}]}', '{}'];
    const bytes = Buffer.from(` ${objects.join('\n')} `);
    for (let size = 1; size <= bytes.length; size++) {
      const stream = new JsonStream(100);
      const found: string[] = [];
      for (let at = 0; at < bytes.length; at += size) found.push(...stream.push(bytes.subarray(at, at + size)));
      stream.end();
      expect(found).toEqual(objects);
    }
    expect(() => new JsonStream(10).push(Buffer.from('{"a":"0123456789'))).toThrow('too large');
  });

  test('a stream that arrives in many small chunks is parsed in time proportional to its size', {
    tags: 'long',
  }, () => {
    const stream = new JsonStream(2 ** 22);
    // The input is large enough that a parser with quadratic running time would take half an hour.
    const object = `{"a":"${'x'.repeat(2_000_000)}"}`;
    const found: string[] = [];
    for (const char of object) found.push(...stream.push(Buffer.from(char)));
    expect(found).toEqual([object]);
  });
});

test('data without a type is refused, rather than decoded as base64', async () => {
  const http = await startHttp();
  const topics = `${await clusterOf(http)}/topics`;
  await http.call('POST', topics, { topic_name: 'untyped' });
  const produce = (record: object) => http.call('POST', `${topics}/untyped/records`, record);
  for (const part of ['key', 'value']) {
    const body = { message: expect.stringContaining(`${part}.type is missing`) };
    expect(await produce({ [part]: { data: 'order123' } })).toMatchObject({ status: 422, body });
  }
  const tombstone = { key: { type: 'STRING', data: 'order123' }, value: { data: null } };
  expect(await produce(tombstone)).toMatchObject({ status: 200, body: { offset: 0, key: { size: 8 } } });
});

test('the links of both versions lead through a reverse proxy', async () => {
  const { url } = await startHttp();
  const headers = {
    'x-forwarded-proto': 'https',
    'x-forwarded-host': 'a.test, inner',
    'x-forwarded-prefix': '/kafka/',
  };
  const clusters = await fetch(`${url}/v3/clusters`, { headers });
  expect(await clusters.json()).toMatchObject({ metadata: { self: 'https://a.test/kafka/v3/clusters' } });
  const created = await fetch(`${url}/consumers/g`, {
    method: 'POST',
    headers: { 'x-forwarded-prefix': '/kafka', 'content-type': 'application/vnd.kafka.v2+json' },
    body: '{"name":"c"}',
  });
  expect(await created.json()).toMatchObject({ base_uri: `${url}/kafka/consumers/g/instances/c` });
});
