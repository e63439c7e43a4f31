/** How a topic's records limit what is saved and written, and how long a plain schema lasts. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, silentLogger, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { proto, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();

const SHOP = proto('message Order { string id = 1; int32 count = 2; }');
const ORDER = Buffer.from('\x0a\x01A\x10\x03');
const WITH_ID = Buffer.from([0, 0, 0, 0, 1, 0, ...ORDER]);
const value = { id: 'A', count: 3 };

const register = (subject = 't-value', schema = SHOP) => ask(`POST /subjects/${subject}/versions`, schema);
const save = (choice = {}, query = '') =>
  ask(`PUT /config/t-value${query}`, { plainSchema: { subject: 't-value', ...choice } });
const send = (valueSchema: object, more = {}) =>
  ask('POST /produce', { topic: 't', value: { json: value }, valueSchema, ...more });
const stored = async () => (await broker.records('t')).map((each) => each.value);
const shown = async (on: EmbeddedBroker = broker) =>
  (await on.records('t', { decode: true })).map((each) => each.value);

async function samsa(command: string, port = broker.port): Promise<void> {
  const { code, stderr } = await cli(port, command.split(' '));
  expect(code, stderr).toBe(0);
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-format-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe('a default write', () => {
  test('names both formats, and follows once an explicit one has changed the format in any partition', async () => {
    await broker.createTopic('t', { numPartitions: 3 });
    await broker.produce('t', Array(20).fill({ partition: 0, value: ORDER }));
    await register();

    const both = 'are Protobuf without a schema ID, not Protobuf with a schema ID';
    expect((await send({ auto: true })).body.detail).toContain(both);
    expect((await send({ auto: true }, { preview: true })).body.detail).toContain(both);
    const refused = await cli(broker.port, ['produce', 't', '--schema', 't-value'], { stdin: '{}' });
    expect(refused.stderr).toMatch(new RegExp(`${both}.*SUBJECT@VERSION`));

    await send({ subject: 't-value', version: 1 }, { partition: 2 });
    await send({ auto: true }, { partition: 2 });
    expect((await stored()).filter((each) => !each!.equals(ORDER))).toEqual([WITH_ID, WITH_ID]);
  });

  test('is not stopped by bad records, tombstones or a deleted schema', async () => {
    await register();
    await broker.produce('t', [{ value: null }, { value: '' }, { value: Buffer.from([0, 0, 0, 0, 99, 1]) }]);
    expect((await send({ auto: true })).status).toBe(200);
    await broker.produce('t', Array(5).fill({ value: 'not Protobuf' }));
    expect((await send({ auto: true })).status).toBe(200);
  });

  test('of null, or of bytes that no schema converts, is accepted in any topic', async () => {
    await broker.produce('t', { key: 'A', value: ORDER });
    expect((await send({ auto: true }, { value: { base64: ORDER.toString('base64') } })).status).toBe(200);

    await register();
    await register('t-key');
    expect((await send({ auto: true }, { key: 'A', value: null })).status).toBe(200);
    expect((await send({ subject: 't-value', plain: true }, { keySchema: { auto: true } })).status).toBe(200);
    await broker.produce('t', { key: 'A', value: null }, { valueSchema: {} });
    expect(await stored()).toEqual([ORDER, ORDER, null, ORDER, null]);
  });

  test('follows the committed records behind aborted ones and tombstones', async () => {
    const abort = (topic: string, each: Buffer) =>
      expect(
        broker.transaction(async (transaction) => {
          await transaction.send(topic, Array(20).fill({ value: each }));
          throw new Error('abort');
        }),
      ).rejects.toThrow('abort');
    await register();
    await register('u-value');

    await broker.produce('u', { value: WITH_ID });
    await abort('u', ORDER);
    expect((await send({ auto: true }, { topic: 'u' })).status).toBe(200);

    await broker.produce('t', { value: ORDER });
    await abort('t', WITH_ID);
    expect((await send({ auto: true })).status).toBe(400);
    await broker.produce('t', Array(20).fill({ key: 'A', value: null }));
    expect((await send({ auto: true })).status).toBe(400);
  });

  test('is accepted from a user who may not read the topic', async () => {
    const configs = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    };
    const allow = (resourceName: string, operation: string) => ({
      principal: 'User:ANONYMOUS',
      operations: [operation],
      resourceType: 'TOPIC',
      resourceName,
    });
    const init = {
      schemas: [{ subject: 't-value', schema: '"int"' }],
      topics: [{ name: 't', records: [{ value: 'text' }] }],
      acls: [allow('t', 'WRITE'), allow('_schemas', 'READ')],
    };
    await using secured = await startBroker({ configs, init, logger: silentLogger });
    const result = await cli(secured.port, ['produce', 't', '--schema', 't-value'], { stdin: '7' });
    expect(result).toMatchObject({ code: 0, stderr: '' });
  });
});

describe('saving a plain schema', () => {
  test('for records with IDs needs force', async () => {
    await register();
    await broker.produce('t', { value: WITH_ID });

    expect((await save()).body.message).toMatch(/with a schema ID, not Protobuf without a schema ID.*force=true/);
    expect((await save({}, '?force=true')).status).toBe(200);
    expect((await send({ subject: 't-value', version: 1 })).status).toBe(400);
    expect((await send({ subject: 't-value', plain: true })).status).toBe(200);
  });

  test('with the wrong message type names the right one, and with an older schema warns', async () => {
    await register('t-value', proto('message Key { string key = 1; } message Order { string id = 1; int32 n = 2; }'));
    await register('old', proto('message Order { string id = 1; }'));
    await broker.produce('t', { value: ORDER });

    expect((await save({ message: 'Key' })).body.message).toContain('have fields that Key lacks, and fit Order');
    expect((await save({ message: 'Order' })).status).toBe(200);
    const stderr = expect.stringContaining('have fields that Order lacks');
    expect(await cli(broker.port, ['schema', 'use', 't', 'old'])).toMatchObject({ code: 0, stderr });
  });
});

describe('a plain schema', () => {
  async function savedTopic(): Promise<void> {
    await register();
    await broker.produce('t', { value: ORDER });
    await save();
  }

  async function recreate(on: EmbeddedBroker = broker): Promise<void> {
    await on.deleteTopic('t');
    await on.produce('t', { value: ORDER });
  }

  test('ends with its topic, even if a tool writes the config back, until it is saved again', async () => {
    await savedTopic();
    await recreate();
    await ask('PUT /config/t-value', (await ask('GET /config/t-value')).body);
    expect(await shown()).toEqual([ORDER]);

    await save();
    expect(await shown()).toEqual([value]);
  });

  test('that has no topic ID applies by name, and takes the framing of the records', async () => {
    await register();
    expect((await save()).body).toEqual({ plainSchema: { subject: 't-value', message: 'Order' } });
    const framed = Buffer.from([ORDER.length, ...ORDER]);
    await broker.produce('t', { value: framed });

    await send({ auto: true });
    expect(await stored()).toEqual([framed, framed]);
    expect(await shown()).toEqual([value, value]);
  });

  test('is restored with its topic, each time and into an empty cluster, and then ends with that one', async () => {
    const directory = temporaryDirectory();
    await savedTopic();
    await cli(broker.port, ['backup', '--to', directory]);

    for (const remove of [() => broker.deleteTopic('t'), () => broker.deleteTopic('t'), () => broker.reset()]) {
      await remove();
      const { code, stderr } = await cli(broker.port, ['restore', '--from', directory]);
      expect(code, stderr).toBe(0);
      expect(await shown()).toEqual([value]);
    }
    await recreate();
    expect(await shown()).toEqual([ORDER]);
  });

  test('follows a mirror, and ends with the promoted topic', async () => {
    await savedTopic();
    await using copy = await startBroker({ logger: silentLogger });
    await samsa(`mirror start m --from ${broker.bootstrapServers}`, copy.port);
    await samsa('mirror promote m --idle 0', copy.port);
    expect(await shown(copy)).toEqual([value]);

    await recreate(copy);
    expect(await shown(copy)).toEqual([ORDER]);
  });

  test.each(['mirror', 'restore'])('returns to its first cluster with a %s of the copy', async (way) => {
    await savedTopic();
    await using copy = await startBroker({ logger: silentLogger });
    await samsa(`mirror start m --from ${broker.bootstrapServers}`, copy.port);
    await samsa('mirror promote m --idle 0', copy.port);
    await broker.deleteTopic('t');

    if (way === 'mirror') {
      await samsa(`mirror start back --from ${copy.bootstrapServers}`);
      await samsa('mirror promote back --idle 0');
    } else {
      const directory = temporaryDirectory();
      await samsa(`backup --to ${directory}`, copy.port);
      await samsa(`restore --from ${directory}`);
    }
    expect(await shown()).toEqual([value]);
  });

  test('of an init file is left out with a warning if the records contradict it', async () => {
    const storage = { directory: temporaryDirectory() };
    {
      await using before = await startBroker({ storage, logger: silentLogger });
      await before.produce('t', { value: 'text' });
    }

    const warnings: string[] = [];
    const logger = {
      ...silentLogger,
      warn: (_: object, text: string) => void warnings.push(text),
      child: () => logger,
    };
    const topics = [{ name: 't', valueSchema: { plain: true, subject: 's' } }];
    await using after = await startBroker({
      storage,
      logger,
      init: { schemas: [{ subject: 's', schema: '"int"' }], topics },
    });
    expect(warnings).toContainEqual(expect.stringContaining('are text, not Avro without a schema ID'));
    expect(await after.records('t', { decode: true })).not.toHaveProperty('0.decodeError');
  });
});

test('a value that fits with and without its length is read like the others of its batch', async () => {
  await register('s', proto('message Order { string id = 1; string note = 2; string item = 3; }'));
  const framed = ['tea', 'bread'].map((item) => {
    const data = `\x0a\x09ORD-10002\x1a${String.fromCharCode(item.length)}${item}`;
    return { value: String.fromCharCode(data.length) + data };
  });
  await broker.produce('t', framed);

  const { stdout } = await cli(broker.port, ['consume', 't', '-e', '--plain-schema', 's']);
  expect(stdout).toContain('{"id":"ORD-10002","note":"","item":"bread"}');
});

test.each([
  ['syntax = "proto2";', '', 400],
  ['syntax = "proto3";', '', 200],
  ['edition = "2023";', '', 200],
  ['edition = "2023";', 'option features.enum_type = CLOSED;', 400],
  ['edition = "2023"; option features.enum_type = CLOSED;', '', 400],
])('an undeclared enum number is read, and with %s %s a write of it gets %i', async (head, option, status) => {
  const label = head.includes('proto2') ? 'optional' : '';
  const schema = `${head} enum Status { ${option} NEW = 0; PAID = 1; } message Payment { ${label} Status status = 1; }`;
  await register('t-value', { schemaType: 'PROTOBUF', schema });
  await broker.produce('t', { value: Buffer.from([0, 0, 0, 0, 1, 0, 8, 3]) });

  expect(await shown()).toEqual([{ status: 3 }]);
  expect((await send({ auto: true }, { value: '{"status":3}' })).status).toBe(status);
  expect((await send({ auto: true }, { value: '{"status":1}' })).status).toBe(200);
});
