/** Keys and values without a schema ID. The expected bytes are written out from the formats' specifications. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { type InitState, silentLogger, startBroker } from '../../../src/index.ts';
import type { DecodedMessage } from '../../../src/services/schema-registry/wire.ts';
import { cli } from '../../cli/commands/support.ts';
import { avro, optional, proto, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const directory = mkdtempSync(join(tmpdir(), 'samsa-plain-'));
afterAll(() => rmSync(directory, { recursive: true }));

function file(name: string, text: string): string {
  const path = join(directory, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const protoFile = (name: string, text: string): string => file(name, `syntax = "proto3"; package shop; ${text}`);
protoFile('root/shop/money.proto', 'message Money { int32 cents = 1; }');
const ORDER_PROTO = protoFile(
  'root/shop/order.proto',
  `import "shop/money.proto"; import "validate/validate.proto";
  message Key { string id = 1; }
  message Order { string order_id = 1; Money total = 2; }`,
);
const AS_ORDER = [ORDER_PROTO, '--proto-message', 'Order'];
const ORDER = Buffer.from('\x0a\x05ord_1\x12\x02\x08\x07', 'latin1');
const ORDER_JSON = '{"orderId":"ord_1","total":{"cents":7}}';

async function samsa(args: string[], stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await cli(broker.port, args, { stdin });
  expect(code, stderr).toBe(0);
  return stdout;
}

async function failure(...args: string[]): Promise<string> {
  const { code, stderr } = await cli(broker.port, args);
  expect(code).not.toBe(0);
  return stderr;
}

const stored = async (topic: string) => (await broker.records(topic)).map(({ value }) => value);
const search = async (topic: string, text: string) =>
  (await ask(`GET /consume?${new URLSearchParams({ topic, search: text, decode: 'true' })}`)).body;

describe('for one command', () => {
  test('files decode, search and encode, and leave nothing in the registry', async () => {
    await broker.produce('t', [{ value: ORDER }, { value: '' }]);

    const found = await samsa(['consume', 't', '-e', '--search', 'order_id:ord_1', '--plain-schema', ...AS_ORDER]);
    expect(found).toBe(`${ORDER_JSON}\n`);
    const lines = await samsa(['consume', 't', '-e', '--json', '--decode', '--plain-schema', ...AS_ORDER]);
    await samsa(['produce', 'copy', '--json', '--plain-schema', ...AS_ORDER], lines);
    // A message whose fields all have their defaults has no bytes.
    expect(await stored('copy')).toEqual([ORDER, Buffer.alloc(0)]);
    expect((await ask('GET /subjects')).body).toEqual([]);

    const refused = await cli(broker.port, ['produce', 'copy', '--json'], { stdin: lines });
    expect(refused.stderr).toContain('add --plain-schema FILE');
  });

  test('a subject can be the schema of keys', async () => {
    await ask('POST /subjects/names/versions', { schema: '"string"' });
    await samsa(['produce', 't', '-K', '|', '--plain-key-schema', 'names'], '"ab"|{}\n');

    expect((await broker.records('t'))[0]!.key).toEqual(Buffer.from('\x04ab'));
    expect(await samsa(['consume', 't', '-e', '-f', '%k', '--plain-key-schema', 'names'])).toBe('"ab"');
  });

  test('CSV cells get the types of a file', async () => {
    const path = protoFile('flag.proto', 'message Flag { bool on = 1; }');
    await samsa(['produce', 't', '--csv', '--plain-schema', path], 'on\ntrue\n');
    expect(await stored('t')).toEqual([Buffer.from('0801', 'hex')]);
  });

  test('the message type is never guessed', async () => {
    await broker.produce('t', { value: ORDER });
    await ask('POST /subjects/two/versions', proto('message A {} message B {}'));

    expect(await failure('consume', 't', '-e', '--plain-schema', ORDER_PROTO)).toContain('shop.Key, shop.Order');
    expect(await failure('consume', 't', '-e', '--plain-schema', 'two')).toContain('A, B');
    expect(await failure('schema', 'use', 't', 'two', '--proto-message', 'C')).toContain('no message C');
    expect((await ask('PUT /config/t-value', { plainSchema: { subject: 'two' } })).status).toBe(422);
    const produce = { topic: 't', value: '{}', valueSchema: { subject: 'two', plain: true } };
    expect((await ask('POST /produce', produce)).status).toBe(400);
  });

  test('an import in another directory needs --proto-path', async () => {
    const path = protoFile('other/refund.proto', 'import "shop/money.proto"; message Refund { Money sum = 1; }');

    expect(await failure('produce', 't', '--plain-schema', path)).toMatch(
      /shop\/money.proto was not found.*--proto-path/,
    );
    await samsa(['produce', 't', '--plain-schema', path, '-I', join(directory, 'root')], '{"sum":{"cents":1}}');
    expect(await stored('t')).toEqual([Buffer.from('0a020801', 'hex')]);
  });
});

describe('Avro types in several files', () => {
  const record = (name: string, fields: Record<string, unknown>) => ({
    type: 'record',
    name,
    namespace: 'shop',
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  });
  const avsc = (name: string, schema: unknown): string => file(name, JSON.stringify(schema));
  const ADDRESS = record('Address', { city: 'string' });
  const CUSTOMER = record('Customer', { id: 'long', address: 'Address' });
  const JSON_VALUE = '{"id":7,"address":{"city":"Graz"}}';
  const VALUE = Buffer.from('\x0e\x08Graz');

  test('are found beside the file, whatever their files are called, and are saved with it', async () => {
    avsc('beside/COMMON.AVSC', ADDRESS);
    file('beside/broken.avsc', '{');
    const path = avsc('beside/Customer.avsc', CUSTOMER);

    await samsa(['produce', 't', '--plain-schema', path], JSON_VALUE);
    expect(await stored('t')).toEqual([VALUE]);
    await samsa(['schema', 'use', 't', path]);
    expect(await samsa(['consume', 't', '-e'])).toBe(`${JSON_VALUE}\n`);
  });

  test('are found below -I, and may use each other', async () => {
    avsc('types/shop/Team.avsc', record('Team', { lead: ['null', 'shop.Person'] }));
    const path = avsc('person/Person.avsc', record('Person', { team: 'Team' }));

    expect(await failure('produce', 't', '--plain-schema', path)).toMatch(/Team is not defined.*-I/);
    await samsa(['produce', 't', '--plain-schema', path, '-I', join(directory, 'types')], '{"team":{"lead":null}}');
    expect(await stored('t')).toEqual([Buffer.from([0])]);
  });

  test('two definitions of a type are refused', async () => {
    avsc('twice/old.avsc', ADDRESS);
    avsc('twice/new.avsc', record('Address', { zip: 'int' }));
    const path = avsc('twice/Customer.avsc', CUSTOMER);
    expect(await failure('produce', 't', '--plain-schema', path)).toContain('define shop.Address differently');
  });

  test('a list of types that use each other is not taken for a union, and the advice works', async () => {
    const list = avsc('list/all.avsc', [ADDRESS, CUSTOMER]);
    expect(await failure('produce', 't', '--plain-schema', list)).toContain('write "shop.Customer" in it');

    const union = avsc('list/union.avsc', ['shop.Address', 'shop.Customer']);
    const events = avsc('events/events.avsc', [ADDRESS, record('Ping', { next: ['null', 'Ping'] })]);
    await samsa(['produce', 't', '--plain-schema', avsc('list/one.avsc', 'shop.Customer')], JSON_VALUE);
    await samsa(['produce', 't', '--plain-schema', union], JSON_VALUE);
    await samsa(['produce', 't', '--plain-schema', events], '{"next":null}');
    expect(await stored('t')).toEqual([VALUE, Buffer.from([2, ...VALUE]), Buffer.from([2, 0])]);
  });
});

test('the extension of a file names its format, in any case', async () => {
  await samsa(['produce', 't', '--plain-schema', protoFile('ID.PROTO', 'message Id { int32 id = 1; }')], '{"id":7}');
  expect(await stored('t')).toEqual([Buffer.from('0807', 'hex')]);
  await samsa(['schema', 'register', 'ids', join(directory, 'ID.PROTO')]);
  expect(await failure('produce', 't', '--plain-schema', file('id.json', '"long"'))).toMatch(/extension.*\.avsc/);
});

test('plain Avro bytes have their length, unlike those with a schema ID', async () => {
  const path = file('blob/bytes.avsc', '"bytes"');
  await samsa(['produce', 't', '--plain-schema', path], '"YWJj"');
  expect(await stored('t')).toEqual([Buffer.from('\x06abc')]);
  expect(await samsa(['consume', 't', '-e', '--plain-schema', path])).toBe('"YWJj"\n');
});

describe('framings', () => {
  // The fingerprint is the one that fastavro computes for "int".
  const INT = file('int/int.avsc', '{"type":"int","doc":"is not part of the fingerprint"}');
  const SINGLE_OBJECT = Buffer.from('c3018f5c393f1ad575720e', 'hex');

  describe.each([
    { framing: 'single-object', schema: [INT], json: '7', framed: SINGLE_OBJECT, bare: Buffer.from([0x0e]) },
    { framing: 'length-prefix', schema: AS_ORDER, json: ORDER_JSON, framed: Buffer.from([11, ...ORDER]), bare: ORDER },
  ] as const)('$framing', ({ framing, schema, json, framed, bare }) => {
    test('is recognized in each value, and written if it is named', async () => {
      await samsa(['produce', 't', '--framing', framing, '--plain-schema', ...schema], json);
      await samsa(['produce', 't', '--framing', 'none', '--plain-schema', ...schema], json);
      expect(await stored('t')).toEqual([framed, bare]);

      await samsa(['schema', 'use', 't', ...schema]);
      expect(await samsa(['consume', 't', '-e'])).toBe(`${json}\n${json}\n`);
      const { messages } = (await ask('GET /consume?topic=t&decode=true')).body;
      expect(messages.map((each: DecodedMessage) => each.valueSchema?.framing)).toEqual([framing, undefined]);
    });

    test('is not lost when decoded lines are sent again', async () => {
      await broker.produce('t', { value: framed });
      const lines = await samsa(['consume', 't', '-e', '--json', '--decode', '--plain-schema', ...schema]);
      const produce = (topic: string) => ['produce', topic, '--json', '--plain-schema', ...schema];

      expect((await cli(broker.port, produce('u'), { stdin: lines })).stderr).toContain(`add --framing ${framing}`);
      await samsa(['schema', 'use', 'u', ...schema]);
      const withSaved = await cli(broker.port, ['produce', 'u', '--json', '--schema', 'u-value'], { stdin: lines });
      expect(withSaved.stderr).toContain(`add --framing ${framing}`);

      await samsa(produce('t'), lines);
      expect(await stored('t')).toEqual([framed, framed]);
    });

    test('is saved with the schema if the records of the topic have it', async () => {
      await broker.produce('t', { value: framed });
      expect(await samsa(['schema', 'use', 't', ...schema])).toContain(framing);
      await samsa(['produce', 't', '--schema', 't-value'], json);
      expect(await stored('t')).toEqual([framed, framed]);
    });

    test('is saved over HTTP too, unless a record that fits the schema lacks it', async () => {
      await broker.produce('t', [{ value: 'this fits no schema' }, { value: framed }]);
      await broker.produce('mixed', [{ value: bare }, { value: framed }]);
      await broker.createTopic('empty');
      await samsa(['schema', 'use', 'empty', ...schema]);
      const { plainSchema } = (await ask('GET /config/empty-value')).body;
      const savedFor = async (topic: string) => (await ask(`PUT /config/${topic}-value`, { plainSchema })).body;

      const topicId = expect.not.stringMatching(plainSchema.topicId);
      expect(await savedFor('t')).toEqual({ plainSchema: { ...plainSchema, framing, topicId } });
      expect(await savedFor('mixed')).toEqual({ plainSchema: { ...plainSchema, topicId } });
      expect(await savedFor('future')).toEqual({ plainSchema: { ...plainSchema, topicId: undefined } });
      expect(plainSchema).not.toHaveProperty('framing');
      expect(await samsa(['topic', 'list'])).not.toContain('future');
    });

    test('once it is saved, every interface writes it and expects it', async () => {
      await broker.produce('t', { value: bare });
      const use = ['schema', 'use', 't', ...schema, '--framing', framing];
      expect(await failure(...use)).toMatch(
        `without a schema ID, not ${framing === 'single-object' ? 'Avro' : 'Protobuf'} with the framing ${framing}`,
      );
      expect(await samsa([...use, '--new-format'])).toContain(framing);

      await broker.produce('t', { value: JSON.parse(json) }, { valueSchema: { framing } });
      await samsa(['produce', 't', '--schema', 't-value'], json);
      await ask('POST /produce', { topic: 't', value: json, valueSchema: { subject: 't-value' } });
      await broker.produce('t', { value: JSON.parse(json) }, { valueSchema: {} });
      await broker.produce('t', { value: JSON.parse(json) }, { valueSchema: { framing: 'none' } });
      expect(await stored('t')).toEqual([bare, framed, framed, framed, framed, bare]);

      const records = await broker.records('t', { decode: true });
      expect(records.map((each) => each.valueSchema?.framing)).toEqual([
        undefined,
        framing,
        framing,
        framing,
        framing,
        undefined,
      ]);
      expect(records[0]!.value).toEqual(bare);
    });
  });

  test('an init file saves one', async () => {
    const valueSchema = { plain: true, file: INT, framing: 'single-object' } as const;
    const init: InitState = { topics: [{ name: 't', valueSchema, records: [{ value: '7' }] }] };
    await using own = await startBroker({ init, logger: silentLogger });
    await own.produce('t', { value: 7 }, { valueSchema: {} });
    expect((await own.records('t')).map(({ value }) => value)).toEqual([SINGLE_OBJECT, SINGLE_OBJECT]);
  });

  test('an init file saves that of the records which its topic already has', async () => {
    const options = { storage: { directory: join(directory, 'framed') }, logger: silentLogger };
    {
      await using before = await startBroker(options);
      await before.produce('t', { value: SINGLE_OBJECT });
    }
    await using own = await startBroker({
      ...options,
      init: { topics: [{ name: 't', valueSchema: { plain: true, file: INT } }] },
    });
    await own.produce('t', { value: 7 }, { valueSchema: {} });
    expect((await own.records('t')).map(({ value }) => value)).toEqual([SINGLE_OBJECT, SINGLE_OBJECT]);
  });

  test('a single object of another schema is reported with its fingerprint', async () => {
    await broker.produce('t', { value: SINGLE_OBJECT });
    const path = file('long/long.avsc', '"long"');
    const { stderr } = await cli(broker.port, ['consume', 't', '-e', '--plain-schema', path]);
    expect(stderr).toContain('another schema, whose fingerprint is 8f5c393f1ad57572');
  });

  test('that of another format is refused', async () => {
    expect(await failure('produce', 't', '--plain-schema', INT, '--framing', 'length-prefix')).toContain('Protobuf');
    await ask('POST /subjects/one/versions', proto('message A {}'));
    for (const framing of ['single-object', 'grpc']) {
      expect((await ask('PUT /config/t-value', { plainSchema: { subject: 'one', framing } })).status).toBe(422);
    }
  });

  test.each([
    ['a message whose first tag is the length of the rest', '\x0a\x09ord_12345', '{"orderId":"ord_12345"}'],
    ['such a message with a newer field', '\x0a\x07ord_123\x18\x01', '{"orderId":"ord_123","@unknown":"GAE="}'],
    ['a length that is also a tag', '\x0a\x0a\x08ord_1234', '{"orderId":"ord_1234"}'],
    ['the length of an empty message', '\x00', '{"orderId":""}'],
  ])('%s is read as it was meant', async (_, value, json) => {
    await broker.produce('t', { value });
    expect(await samsa(['consume', 't', '-e', '--plain-schema', ...AS_ORDER])).toBe(`${json}\n`);
  });

  test.each([16_000, 16_384, 100_000])('a message of %i bytes is read with and without its length', async (size) => {
    const json = JSON.stringify({ orderId: 'o'.repeat(size) });
    await samsa(['produce', 't', '--framing', 'length-prefix', '--plain-schema', ...AS_ORDER], json);
    await samsa(['produce', 't', '--framing', 'none', '--plain-schema', ...AS_ORDER], json);
    expect(await samsa(['consume', 't', '-e', '--plain-schema', ...AS_ORDER])).toBe(`${json}\n${json}\n`);
  });

  test('a value without a framing names none', async () => {
    await ask('POST /subjects/t-value/versions', proto('message A { int32 id = 1; }'));
    await broker.produce('t', { value: { id: 7 } }, { valueSchema: {} });
    const [record] = await broker.records('t', { decode: true });
    expect(Object.keys(record!.valueSchema!)).toEqual(['id', 'type', 'subject', 'version', 'message']);
  });

  test('Avro that starts like a single object is read as it was meant', async () => {
    const path = file('longs/longs.avsc', '{"type":"fixed","name":"Id","size":11}');
    await broker.produce('t', { value: SINGLE_OBJECT });
    expect(await samsa(['consume', 't', '-e', '--plain-schema', path])).toBe(`"${SINGLE_OBJECT.toString('base64')}"\n`);
  });
});

describe('a saved schema', () => {
  test('applies to every interface, and is no topic config', async () => {
    await broker.produce('t', { value: ORDER });
    const configs = await samsa(['config', 'get', 'topic', 't', '--all']);
    await samsa(['schema', 'use', 't', ...AS_ORDER]);

    const used = { type: 'PROTOBUF', subject: 't-value/order.proto', message: 'shop.Order', plain: true };
    expect(await samsa(['consume', 't', '-e'])).toBe(`${ORDER_JSON}\n`);
    expect(await search('t', 'total.cents:7')).toMatchObject({
      messages: [{ value: ORDER_JSON, valueSchema: used }],
      undecoded: 0,
    });
    expect(await broker.records('t', { decode: true })).toMatchObject([{ value: JSON.parse(ORDER_JSON) }]);

    await samsa(['produce', 't', '--schema', 't-value'], ORDER_JSON);
    await ask('POST /produce', { topic: 't', value: ORDER_JSON, valueSchema: { subject: 't-value' } });
    await broker.produce('t', { value: JSON.parse(ORDER_JSON) }, { valueSchema: {} });
    expect(await stored('t')).toEqual([ORDER, ORDER, ORDER, ORDER]);
    expect(await samsa(['config', 'get', 'topic', 't', '--all'])).toBe(configs);

    await samsa(['schema', 'use', 't', '--none']);
    expect(await samsa(['schema', 'use', 't'])).toContain('no plain schema');
    expect(await samsa(['consume', 't', '-c', '1'])).toBe(`${ORDER}\n`);
  });

  test('decodes values that consist of printable bytes', async () => {
    const id = 'x'.repeat(36);
    await broker.produce('t', { value: `\n$${id}` });
    await samsa(['schema', 'use', 't', ...AS_ORDER]);

    expect((await search('t', 'orderId')).messages).toHaveLength(1);
    expect(await samsa(['consume', 't', '-e'])).toBe(`{"orderId":"${id}"}\n`);
  });

  test('decodes Avro that starts like a registered schema ID', async () => {
    await ask('POST /subjects/other/versions', { schema: '"null"' });
    const fields = [...['a', 'b', 'c', 'd'].map(optional), { name: 'n', type: 'int' }];
    await broker.produce('t', { value: Buffer.from('0000000001', 'hex') });
    await samsa(['schema', 'use', 't', file('order.avsc', avro(fields).schema)]);

    expect(await samsa(['consume', 't', '-e'])).toBe('{"a":null,"b":null,"c":null,"d":null,"n":-1}\n');
  });

  test('leaves Protobuf that has a schema ID to that schema, and values that do not fit as they are', async () => {
    await ask('POST /subjects/notes/versions', proto('message Note { string text = 1; }'));
    await broker.produce('t', [{ value: ORDER }, { value: 'not Protobuf' }]);
    await samsa(['schema', 'use', 't', ...AS_ORDER]);
    await broker.produce('t', { value: { text: 'a' } }, { valueSchema: { subject: 'notes', plain: false } });

    expect(await samsa(['consume', 't', '-e'])).toBe(`${ORDER_JSON}\nnot Protobuf\n{"text":"a"}\n`);
  });

  test('follows the latest version of a subject, unless a file returns to an earlier one', async () => {
    await broker.produce('t', { value: '\x08\x01\x10\x02' });
    await ask('POST /subjects/s/versions', proto('message M { int32 a = 1; }'));
    await ask('PUT /config/t-value', { plainSchema: { subject: 's' } });
    await ask('POST /subjects/s/versions', proto('message M { int32 a = 1; int32 b = 2; }'));
    expect(await samsa(['consume', 't', '-e'])).toBe('{"a":1,"b":2}\n');

    for (const [name, type] of [
      ['x', 'int32'],
      ['y', 'bool'],
      ['x', 'int32'],
    ]) {
      await samsa(['schema', 'use', 't', protoFile('m.proto', `message M { ${type} ${name} = 1; int32 b = 2; }`)]);
    }
    expect(await samsa(['consume', 't', '-e'])).toBe('{"x":1,"b":2}\n');
  });

  test('follows a new version of its file', async () => {
    await broker.produce('t', { value: '\x08\x01\x10\x02' });
    await samsa(['schema', 'use', 't', protoFile('m.proto', 'message M { int32 a = 1; }')]);
    await ask(
      'POST /subjects/t-value%2Fm.proto/versions',
      proto('package shop; message M { int32 a = 1; int32 b = 2; }'),
    );
    expect(await samsa(['consume', 't', '-e'])).toBe('{"a":1,"b":2}\n');
  });

  test('ends with its subject, and then nothing is encoded', async () => {
    await broker.produce('t', { value: ORDER });
    await samsa(['schema', 'use', 't', ...AS_ORDER]);
    await samsa(['schema', 'delete', 't-value/order.proto']);

    expect(await search('t', 'total.cents:7')).toMatchObject({ messages: [], undecoded: 1 });
    expect(await failure('produce', 't', '--schema', 't-value')).toContain('not found');
  });

  test.each([
    ['t-value', { subject: 'missing' }, 404],
    ['t-value', 's', 422],
    ['t', { subject: 's' }, 422],
  ])('is refused for %s as %j', async (scope, plainSchema, status) => {
    await ask('POST /subjects/s/versions', { schema: '"string"' });
    expect((await ask(`PUT /config/${scope}`, { plainSchema })).status).toBe(status);
  });
});

describe('an init file', () => {
  const valueSchema = { plain: true, file: ORDER_PROTO, message: 'Order' };

  test('saves the schema and encodes the seed records, also after a reset', async () => {
    const records = [{ value: ORDER_JSON }];
    const init: InitState = {
      schemas: [{ subject: 'names', schema: '"string"' }],
      topics: [
        { name: 'orders', valueSchema, records },
        { name: 'names', valueSchema: { plain: true, subject: 'names' }, records: [{ value: '"ab"' }] },
      ],
    };
    const seeded = await startBroker({ init });
    onTestFinished(() => seeded.close());

    for (let round = 0; round < 2; round++) {
      expect(await seeded.records('orders')).toMatchObject([{ value: ORDER }]);
      expect(await seeded.records('orders', { decode: true })).toMatchObject([{ value: { orderId: 'ord_1' } }]);
      expect(await seeded.records('names')).toMatchObject([{ value: Buffer.from('\x04ab') }]);
      expect(await seeded.records('names', { decode: true })).toMatchObject([{ value: 'ab' }]);
      await seeded.reset();
    }
  });

  test('neither changes a saved schema nor brings back a removed one', async () => {
    const restart = async (message: string, work?: (port: number) => Promise<unknown>) => {
      const warnings: string[] = [];
      const warn = (_: object, text: string) => void (text.includes('plain schema') && warnings.push(text));
      const logger = { ...silentLogger, warn, child: () => logger };
      const init = { topics: [{ name: 't', valueSchema: { ...valueSchema, message } }] };
      await using started = await startBroker({ storage: { directory: join(directory, 'data') }, init, logger });
      await work?.(started.port);
      return [...warnings, (await cli(started.port, ['schema', 'use', 't'])).stdout].join('\n');
    };

    await restart('Order');
    expect(await restart('Order')).toMatch(/^the values of t use shop\.Order/);
    expect(await restart('Key')).toMatch(/is a different one.*\n.*shop\.Order/);
    await restart('Order', (port) => cli(port, ['schema', 'use', 't', '--none']));
    expect(await restart('Order')).toMatch(/stays removed.*\n.*no plain schema/);
  });

  test('its schema is hidden from a user who may not read the registry, who can still name files', async () => {
    const configs = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    };
    const acls = [{ principal: 'User:ANONYMOUS', operations: ['ALL'], resourceType: 'TOPIC', resourceName: 't' }];
    const topics = [{ name: 't', valueSchema, records: [{ value: ORDER_JSON }] }];
    await using secured = await startBroker({ configs, init: { topics, acls } });

    const consume = (...flags: string[]) => cli(secured.port, ['consume', 't', '-e', ...flags]);
    const stderr = expect.stringContaining('permission to read the topic _schemas');
    expect(await consume()).toEqual({ code: 0, stdout: `${ORDER}\n`, stderr });
    expect(await consume('--plain-schema', ...AS_ORDER)).toEqual({ code: 0, stdout: `${ORDER_JSON}\n`, stderr: '' });
    expect((await cli(secured.port, ['schema', 'use', 't', '--none', '--force'])).stderr).toContain('_schemas');
  });

  test.each([
    [{ file: ORDER_PROTO }, 'needs plain: true'],
    [{ plain: true }, 'needs either subject or file'],
    [{ plain: true, file: ORDER_PROTO }, 'shop.Key, shop.Order'],
  ])('refuses %j', async (given, message) => {
    await expect(startBroker({ init: { topics: [{ name: 't', valueSchema: given }] } })).rejects.toThrow(message);
  });
});

test('a search counts binary values that it cannot read, and says how to name their schema', async () => {
  await broker.produce('t', [{ value: ORDER }, { value: ORDER }, { value: 'Käse\tand \x1b[1mtext' }, { value: null }]);

  const { undecoded, hints } = await search('t', '424242');
  expect(undecoded).toBe(2);
  expect(hints).toEqual([expect.stringContaining('samsa schema use t FILE')]);
  const { stderr } = await cli(broker.port, ['consume', 't', '-e', '--search', '424242']);
  expect(stderr).toMatch(/samsa schema use t FILE.*--plain-schema.*\n.*2 records could not be decoded/);
});

describe('samsa produce', () => {
  const path = file('order.bin', ORDER.toString('latin1'));

  test('sends each file as one message', async () => {
    await samsa(['produce', 't', '-k', 'ord_1', path, '-', file('empty', '')], 'a\nb\n');
    await samsa(['produce', 't', '--plain-schema', ...AS_ORDER, file('order.json', ORDER_JSON.replace(',', ',\n'))]);
    expect(await stored('t')).toEqual([ORDER, Buffer.from('a\nb\n'), Buffer.alloc(0), ORDER]);

    expect(await failure('produce', 't', path, join(directory, 'missing'))).toContain('missing is not a file');
    expect(await failure('produce', 't', '--csv', path)).toContain('< FILE');
    expect(await failure('produce', 't', '--plain-schema', ...AS_ORDER, path)).toContain(`${path}: the value`);
    expect(await stored('t')).toHaveLength(4);
  });

  test('refuses to split binary input, unless a delimiter is given', async () => {
    const { code, stderr } = await cli(broker.port, ['produce', 't'], { stdin: String(ORDER) });
    expect(code).toBe(2);
    expect(stderr).toMatch(/is not text.*samsa produce TOPIC FILE.*-D '\\n'/);
    expect(await stored('t')).toEqual([]);

    await samsa(['produce', 't', '-D', '\\n'], '\x01\n\x02');
    await samsa(['produce', 't'], '\x03\x04');
    await samsa(['produce', 't', '-K', '\x01'], 'k\x01\x1b[1mbold\tand\fmore\n');
    expect((await stored('t')).map(String)).toEqual(['\x01', '\x02', '\x03\x04', '\x1b[1mbold\tand\fmore']);
  });
});
