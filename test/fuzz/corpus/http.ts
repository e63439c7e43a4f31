/**
 * Valid HTTP requests, ordered so that each one succeeds. The placeholder `NAME` stands for the topic, group and
 * subject of the current round, and `CLUSTER` stands for the cluster ID. Requests that would affect the whole broker
 * are sent as dry runs.
 */

export type Call = readonly [line: string, body?: unknown];

const record = { key: 'k', value: { json: { a: 1 } }, headers: { h: 'v' }, partition: 0, timestamp: 1000 };
const acl = { principal: 'User:NAME', permission: 'allow', operation: 'read', resource: 'topic', name: 'NAME' };

const own: Call[] = [
  ['POST /produce', { topic: 'NAME', ...record }],
  ['POST /cancel', { scheduleId: 'NAME:0:17' }],
  ['POST /produce', { topic: 'NAME', records: [record, { value: { base64: 'AAEC' } }] }],
  [
    'POST /transaction',
    { records: [{ topic: 'NAME', ...record }], consumed: [{ group: 'NAME', topic: 'NAME', partition: 0, offset: 1 }] },
  ],
  ['GET /consume?topic=NAME&partition=0&offset=0&max=5&format=json&isolation=read_committed'],
  ['GET /consume?topic=NAME&order=newest&search=k&since=0&until=2000&decode=true'],
  ['GET /topics/NAME/stream?offset=0:0,1:0&key=k&format=base64'],
  ['GET /topics/NAME'],
  ['GET /topics/NAME/history'],
  ['GET /cluster/mirrors'],
  ['GET /findings?topic=NAME&group=NAME'],
  ['GET /clients'],
  ['GET /trace?cursor=1:0&topic=NAME&api=Produce&all=true'],
  ['PATCH /topics/NAME/configs', { configs: { 'retention.ms': '100000' }, preview: false }],
  ['POST /groups/NAME/offsets', { to: 'earliest', topic: 'NAME', partition: 0, preview: false }],
  ['GET /groups/NAME'],
  ['POST /queues/NAME-b/settings', { startAt: 'earliest', attempts: 2, lockMs: 20_000, retryDelayMs: 0 }],
  ['POST /queues/NAME-b/receive?topic=NAME&max=2'],
  ['POST /queues/NAME-b/acknowledge', { receipts: ['a'], outcome: 'release' }],
  ['GET /queues/NAME-b/dead-letters?limit=2&after=0:0'],
  ['POST /queues/NAME-b/dead-letters/retry', { ids: ['0:0'] }],
  ['POST /queues/NAME-b/dead-letters/discard', { all: true }],
  ['GET /queues/NAME-b'],
  ['POST /cluster/elections', { topic: 'NAME', partition: 0, unclean: false }],
  ['POST /acls', { acls: [acl] }],
  ['DELETE /acls?principal=User:NAME&permission=allow&operation=read&resource=topic&name=NAME'],
  ['PUT /users/NAME', { password: 'secret' }],
  ['DELETE /users/NAME'],
  ['GET /whoami'],
  ['DELETE /topics/NAME/messages?partition=0&before=1'],
  ['DELETE /groups/NAME'],
];

const instance = '/consumers/NAME/instances/i';
const partitions = [{ topic: 'NAME', partition: 0 }];
const offsets = [{ topic: 'NAME', partition: 0, offset: 0 }];
const v3 = '/v3/clusters/CLUSTER';

const restProxy: Call[] = [
  ['POST /topics/NAME/partitions/0', { records: [{ key: 'k', value: { a: 1 } }] }],
  ['POST /topics/NAME', { records: [{ key: null, value: [1], partition: 1 }] }],
  ['GET /topics/NAME/partitions/0/offsets'],
  [
    'POST /consumers/NAME',
    { name: 'i', format: 'json', 'auto.offset.reset': 'earliest', 'auto.commit.enable': 'false' },
  ],
  [`POST ${instance}/assignments`, { partitions }],
  [`POST ${instance}/positions`, { offsets }],
  [`POST ${instance}/positions/beginning`, { partitions }],
  [`GET ${instance}/records?timeout=1&max_bytes=1000`],
  [`POST ${instance}/offsets`, { offsets }],
  [`GET ${instance}/offsets`, { partitions }],
  [`DELETE ${instance}/subscription`],
  [`POST ${instance}/subscription`, { topics: ['NAME'] }],
  [`DELETE ${instance}`],
  [`POST ${v3}/topics`, { topic_name: 'NAME-c', configs: [{ name: 'retention.ms', value: '1' }], validate_only: true }],
  [`POST ${v3}/topics/NAME/configs:alter`, { data: [{ name: 'retention.ms', value: '9000', operation: 'SET' }] }],
  [`PUT ${v3}/topics/NAME/configs/cleanup.policy`, { value: 'delete' }],
  [
    `POST ${v3}/topics/NAME/records`,
    {
      partition_id: 0,
      headers: [{ name: 'h', value: 'AA==' }],
      key: { type: 'BINARY', data: 'AAEC' },
      value: { type: 'JSON', data: { a: 1 } },
      timestamp: '2020-01-01T00:00:00Z',
    },
  ],
  [`POST ${v3}/topics/NAME/records:batch`, { entries: [{ id: '1', value: { type: 'STRING', data: 'v' } }] }],
  [`GET ${v3}/topics/NAME/partitions/0/replicas/1`],
  [`GET ${v3}/consumer-groups/NAME/lags/NAME/partitions/0`],
  [`GET ${v3}/acls?resource_type=TOPIC&principal=User:NAME`],
];

const avro = JSON.stringify({
  type: 'record',
  name: 'R',
  namespace: 'n',
  fields: [
    { name: 'a', type: ['null', 'long', 'R'], default: null, aliases: ['b'] },
    { name: 'e', type: { type: 'enum', name: 'E', symbols: ['X', 'Y'] }, default: 'X' },
    { name: 'm', type: { type: 'map', values: { type: 'bytes', logicalType: 'decimal', precision: 4 } }, default: {} },
  ],
});
const jsonSchema = JSON.stringify({
  type: 'object',
  properties: { a: { oneOf: [{ type: 'integer', minimum: 0 }, { $ref: '#' }] }, e: { enum: ['X'], pattern: '^X' } },
  patternProperties: { '^m': { type: 'array', items: [{ type: 'string' }] } },
  required: ['a'],
});
const protobuf =
  'syntax = "proto3"; package n; message R { oneof o { int64 a = 1; R r = 2; } enum E { X = 0; } E e = 3; map<string, bytes> m = 4; reserved 5 to 9; }';

const registry = (schemaType: string, schema: string): Call[] => [
  ['PUT /config/NAME', { compatibility: 'FULL_TRANSITIVE', normalize: true }],
  ['POST /subjects/NAME/versions', { schemaType, schema, references: [], metadata: { properties: { a: 'b' } } }],
  ['POST /subjects/NAME/versions?normalize=true', { schemaType, schema }],
  ['POST /compatibility/subjects/NAME/versions/latest?verbose=true', { schemaType, schema }],
  ['POST /subjects/NAME', { schemaType, schema }],
  ['POST /subjects/NAME-b/versions', { schemaType, schema, references: [{ name: 'r', subject: 'NAME', version: 1 }] }],
  ['POST /produce', { topic: 'NAME', value: { json: { a: 1, e: 'X' } }, valueSchema: { subject: 'NAME', version: 1 } }],
  ['GET /consume?topic=NAME&offset=earliest&decode=true'],
  ['GET /subjects/NAME/versions/1/referencedby'],
  ['GET /schemas/ids/1?format=serialized&subject=NAME'],
  ['GET /schemas?subjectPrefix=NAME&offset=0&limit=5'],
  ['PUT /mode/NAME?force=true', { mode: 'READWRITE' }],
  ['DELETE /subjects/NAME-b'],
  ['DELETE /subjects/NAME/versions/1'],
  ['DELETE /subjects/NAME?permanent=true'],
];

export const CONVERSATIONS = [
  { type: 'application/json', calls: own },
  { type: 'application/vnd.kafka.json.v2+json', calls: restProxy },
  { type: 'application/json', calls: registry('AVRO', avro) },
  { type: 'application/json', calls: registry('JSON', jsonSchema) },
  { type: 'application/json', calls: registry('PROTOBUF', protobuf) },
];

export const HEADERS = [
  'accept',
  'accept-encoding',
  'authorization',
  'content-encoding',
  'content-length',
  'content-type',
  'expect',
  'host',
  'idempotency-key',
  'last-event-id',
  'origin',
  'transfer-encoding',
  'upgrade',
  'x-request-id',
];

const consumerFrames = {
  json: [
    { type: 'permit', count: 5 },
    { type: 'ack', id: '0:0' },
    { type: 'nack', id: '0:1' },
  ],
};

/** WebSocket frames as described in docs/guides/developing/http.md. */
export const SOCKETS = [
  {
    path: '/topics/NAME/produce/ws',
    json: [{ id: 1, ...record }],
  },
  { path: '/topics/NAME/consume/ws?offset=earliest&ack=true', ...consumerFrames },
  { path: '/topics/NAME/consume/ws?offset=earliest&group=NAME', ...consumerFrames },
  {
    path: '/queues/NAME-b/ws?topic=NAME',
    json: [
      { type: 'permit', count: 5 },
      { type: 'acknowledge', receipt: 'a', outcome: 'release' },
    ],
  },
];
