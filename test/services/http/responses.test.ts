/**
 * The console derives its TypeScript types from the response schemas, so each response must have exactly the fields
 * that its schema declares.
 */
import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { broker, history } from '../../../src/services/http/open-api/broker.ts';
import { cluster, clusterHistory } from '../../../src/services/http/open-api/cluster.ts';
import { changedConfigs, configList } from '../../../src/services/http/open-api/configs.ts';
import { page } from '../../../src/services/http/open-api/consume.ts';
import { groupDetails, groupList, movedOffsets } from '../../../src/services/http/open-api/groups.ts';
import { writtenOffsets } from '../../../src/services/http/open-api/schemas.ts';
import { topicDetails, topicHistory, topicList } from '../../../src/services/http/open-api/topics.ts';
import { startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const ajv = new Ajv({ strict: false });

/** Returns a copy of the schema that forbids additional properties. */
function closed(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(closed);
  if (typeof schema !== 'object' || schema === null) return schema;
  const entries = Object.entries(schema).map(([key, value]) => [key, closed(value)]);
  return { ...('properties' in schema ? { additionalProperties: false } : {}), ...Object.fromEntries(entries) };
}

const ANSWERS: readonly [method: string, path: string, schema: object, body?: object][] = [
  ['GET', '/broker', broker],
  ['GET', '/broker/history', history],
  ['GET', '/cluster', cluster],
  ['GET', '/cluster/history', clusterHistory],
  ['GET', '/topics/t/configs', configList],
  ['GET', '/cluster/brokers/1/configs', configList],
  ['PATCH', '/topics/t/configs', changedConfigs, { configs: { 'retention.ms': null }, preview: true }],
  ['GET', '/topics', topicList],
  ['GET', '/topics?sizes=true', topicList],
  ['GET', '/topics/t', topicDetails],
  ['GET', '/topics/t/history', topicHistory],
  ['GET', '/groups', groupList],
  ['GET', '/groups/g', groupDetails],
  ['POST', '/groups/idle/offsets', movedOffsets, { to: 'earliest', topic: 't', preview: true }],
  ['GET', '/consume?topic=t', page],
  ['GET', '/consume?topic=t&search=x&order=newest', page],
  ['POST', '/produce', writtenOffsets, { topic: 't', records: [{ value: 'x' }, { value: 'x', partition: 7 }] }],
];

test('responses match their schemas', async () => {
  const { call, url } = await startHttp();
  await call('POST', '/topics', { name: 't', partitions: 1, configs: { 'retention.ms': '1000000' } });
  await call('POST', '/produce', { topic: 't', key: 'k', value: 'x', headers: { h: ['1', { base64: '/w==' }] } });
  const member = await Client.open(`${url}/topics/t/consume/ws?group=g&offset=earliest`);
  member.send({ type: 'permit', count: 1 });
  await member.until(({ type }) => type === 'message');
  for (const [method, path, schema, body] of ANSWERS) {
    const response = await call(method, path, body);
    expect(response.status, path).toBeLessThan(300);
    const isValid = ajv.compile(closed(schema) as object);
    isValid(response.body);
    expect(isValid.errors, path).toBeNull();
  }
});
