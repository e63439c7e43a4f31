/** Tests the commands with files from Windows tools, spreadsheets and other Kafka programs. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { clientProperties, loadClientConfig } from '../../../src/cli/commands/client-properties.ts';
import { type InitState, startBroker } from '../../../src/index.ts';
import { SAVED_AS } from '../../support/saved-text.ts';
import { cli } from './support.ts';

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), 'samsa-files-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

function file(name: string, content: string | Buffer): string {
  const path = join(directory(), name);
  writeFileSync(path, content);
  return path;
}

async function start(init: InitState = {}) {
  const broker = await startBroker({ init });
  onTestFinished(() => broker.close());
  const samsa = (line: string | string[], input: string | Buffer | Readable = '') =>
    cli(broker.port, typeof line === 'string' ? line.split(' ') : line, {
      stdin: Buffer.isBuffer(input) ? Readable.from([input]) : input,
    });
  const shown = async (topic: string) => (await samsa(`consume ${topic} -e -f %k=%s;`)).stdout;
  return { broker, samsa, shown };
}

const avro = (...fields: object[]) => ({ type: 'record', name: 'Order', fields });
const PLACE = { name: 'place', type: 'string' };
const PLACES = { subject: 'orders-value', schema: avro(PLACE) };

describe.each(SAVED_AS)('in %s with CRLF', (_, save) => {
  test('records, schemas and plans are read as in the clean file', async () => {
    const { samsa, shown } = await start();
    await samsa('produce bare', save('thé\r\n\r\nmilk\r\n'));
    expect(await shown('bare')).toBe('=thé;=;=milk;');
    await samsa('produce keyed -K :', save('ada:thé\r\n\r\n'));
    await samsa('produce keyed --json', save('{"key":"bob","value":"é"}\r\n \r\n'));
    await samsa('produce keyed --csv --key-field ID', save('id;é\r\ncy;1\r\n'));
    expect(await shown('keyed')).toBe('ada=thé;bob=é;cy={"id":"cy","é":"1"};');

    await samsa('schema register s - --type json', save('{"enum": ["café"]}\r\n'));
    expect(JSON.parse((await samsa('schema show s')).stdout)).toEqual({ enum: ['café'] });
    const plan = file('plan.json', save('{"version": 1, "partitions": []}\r\n'));
    expect((await samsa(['cluster', 'moves', 'start', '--file', plan])).stdout).toBe('nothing to change\ndone\n');
  });

  test("librdkafka's client properties are understood", async () => {
    const pem = (label: string) => `-----BEGIN ${label}-----\nQUJD\n-----END ${label}-----\n`;
    const pasted = (label: string) =>
      file(
        'a.pem',
        save(
          pem(label)
            .replace(/^(?=.)/gm, '    ')
            .replaceAll('\n', '\r\n'),
        ),
      );
    const lines = [
      'metadata.broker.list=kafka:9093',
      'security.protocol=sasl_ssl ',
      'sasl.mechanisms=PLAIN  ',
      'sasl.username=zoë',
      'sasl.password=a\\tb',
      `ssl.ca.location=${pasted('CERTIFICATE')}`,
      'ssl.certificate.pem=-----BEGIN CERTIFICATE----- QU JD -----END CERTIFICATE-----',
      `ssl.key.location=${pasted('PRIVATE KEY')}`,
      'ssl.endpoint.identification.algorithm=none',
    ];
    const commandConfig = file('kcat.conf', save(lines.join('\r\n')));
    expect(await loadClientConfig({ commandConfig }, {})).toMatchObject({
      bootstrapServers: [{ host: 'kafka', port: 9093 }],
      sasl: { mechanism: 'PLAIN', username: 'zoë', password: 'a\\tb' },
      tls: { ca: pem('CERTIFICATE'), cert: pem('CERTIFICATE'), key: pem('PRIVATE KEY'), verifiesHostName: false },
    });
    const overridden = await loadClientConfig({ commandConfig, set: ['sasl.mechanism=SCRAM-SHA-256'] }, {});
    expect(overridden.sasl?.mechanism).toBe('SCRAM-SHA-256');
  });
});

test.each(['ssl.ca.location', 'ssl.certificate.location', 'ssl.key.location'])('%s may be a Windows path', (key) => {
  const path = 'C:\\tls\\zoë.pem';
  const commandConfig = file('kcat.conf', `${key}=${path}\r\n`);
  expect([...clientProperties({ commandConfig }, {}).values()]).toEqual([path]);
});

test.each(['user add ada', 'schema register s - --type json', 'produce t --json', 'produce t --csv'])(
  '%s refuses Windows-1252, and writes nothing',
  async (command) => {
    const { samsa, shown } = await start({ topics: [{ name: 't' }] });
    const refused = await samsa(command, Buffer.from('{"value":"café"}\n', 'latin1'));
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('Save it with the encoding UTF-8') });
    expect(await shown('t')).toBe('');
    for (const kind of ['user', 'schema']) expect((await samsa(`${kind} list --json`)).stdout).not.toMatch(/\w/);
  },
);

test('produce --json explains a JSON array', async () => {
  const { samsa } = await start();
  expect((await samsa('produce t --json', '[\n{"value":"a"}\n]')).stderr).toContain('line 1 starts a JSON array');
});

test('the HTTP API takes a body in UTF-16', async () => {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  const body = Buffer.from('\ufeff{"topic":"t","value":"thé"}', 'utf16le');
  await fetch(`${broker.httpUrl}/produce`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  expect((await broker.records('t')).map(({ value }) => `${value}`)).toEqual(['thé']);
});

test('binary values stay bytes', async () => {
  const { broker, samsa } = await start();
  const values = [Buffer.of(0xe9, 0xff, 0), Buffer.of(0xff, 0xfe, 0x41, 0x0d)];
  await samsa('produce t', values[0]!);
  await samsa('produce t --delimiter \\n', values[1]!);
  expect((await broker.records('t')).map(({ value }) => value)).toEqual(values);
});

test('produce and recordsFile take the output of kcat -J, with its raw bytes', async () => {
  const head = '{"topic":"t","partition":3,"offset":0,"tstype":"create","ts":1000,"broker":1';
  const dump = Buffer.concat([
    Buffer.from(`${head},"headers":["a","1","a",null],"key":"zoë","payload":"tea"}\n`),
    Buffer.from(`${head},"key":null,"payload":"\\u0000\xff\xfe"}\n${head},"key":"k","payload":null}\n`, 'latin1'),
  ]);
  const { samsa } = await start({ topics: [{ name: 'file', recordsFile: file('dump.json', dump) }] });
  await samsa('produce cli --json --allow-expired', dump);
  for (const topic of ['file', 'cli']) {
    const lines = (await samsa(`consume ${topic} -e --json`)).stdout.trim().split('\n');
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { key: 'zoë', value: 'tea', headers: { a: ['1', null] }, timestamp: 1000 },
      { key: null, value: { base64: 'AP/+' } },
      { key: 'k', value: null },
    ]);
  }
});

test.each([
  ['"timestamp":1000', { timestamp: 1000 }],
  ['"ts":1000,"timestamp":1000', { timestamp: 1000 }],
  ['"headers":{"a":["1","2"],"b":"3"}', { headers: { a: ['1', '2'], b: '3' } }],
  ['"headers":[{"key":"a","value":"1"}]', { headers: { a: '1' } }],
  ['"ts":1000,"timestamp":2000', 'has a ts and another timestamp'],
  ['"headers":["a","1","b"]', 'has a header without a value'],
  ['"headers":"a=1"', 'headers is "a=1", which is not valid'],
  ['"headers":7', 'headers is 7, which is not valid'],
  ['"payload_error":"no schema"', 'no property "payload_error"'],
  ['"value":"b"', 'no property "payload"'],
])('%s beside a payload is used or refused', async (property, expected) => {
  const { samsa } = await start({ topics: [{ name: 't' }] });
  const { stderr } = await samsa('produce t --json --allow-expired', `{"payload":"a",${property}}`);
  const { stdout } = await samsa('consume t -e --json');
  if (typeof expected === 'string') expect([stderr, stdout]).toEqual([expect.stringContaining(expected), '']);
  else expect(JSON.parse(stdout)).toMatchObject({ value: 'a', ...expected });
});

test('produce --csv names what it skips, and a schema needs no field for row numbers', async () => {
  const { samsa, shown } = await start({ schemas: [PLACES] });
  const { stderr } = await samsa('produce t --csv --schema orders-value', 'Places\n\n,place\n0,bar\n1,inn\n');
  expect(stderr).toMatch(/^samsa: skipped line 1 as a title.*\nsamsa: column 1 has no name, and is skipped.*\n$/);
  expect(await shown('t')).toBe('={"place":"bar"};={"place":"inn"};');
});

test('what consume prints loads again as the same bytes', async () => {
  const types = ['timestamp-millis', 'timestamp-micros', 'local-timestamp-millis', 'local-timestamp-nanos'];
  const times = types.map((logicalType, at) => ({ name: `t${at}`, type: { type: 'long', logicalType } }));
  const schema = avro({ name: 'day', type: { type: 'int', logicalType: 'date' } }, ...times);
  const { broker, samsa } = await start({ schemas: [{ subject: 'times', schema }] });
  // Other producers store times of every size, and in the wrong unit. An Avro long is encoded like a Protobuf sint64.
  const counts = fc
    .tuple(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.bigInt(0n, 63n))
    .map(([all, shift]) => all >> shift);
  const rows = await fc.sample(fc.tuple(fc.integer(), ...times.map(() => counts)), { numRuns: 200 });
  const values = rows.map((row) => {
    const writer = row.reduce((each, count) => each.sint64(String(count)), protobuf.Writer.create());
    return Buffer.concat([Buffer.of(0, 0, 0, 0, 1), writer.finish()]);
  });
  await broker.produce(
    't',
    values.map((value) => ({ value })),
  );

  for (const [topic, output, input] of [
    ['bare', '', ' --schema times'],
    ['raw', ' --json', ' --json'],
    ['decoded', ' --json --decode', ' --json --schema times'],
    ['objects', ' --json --decode --values decoded', ' --json --schema times'],
  ]) {
    const { stdout } = await samsa(`consume t -e${output}`);
    expect((await samsa(`produce ${topic}${input}`, stdout)).stderr).toBe('');
    expect((await broker.records(topic!)).map(({ value }) => value)).toEqual(values);
  }
});

test('--key-field keeps all digits of a nested field, and names the fields if it is missing', async () => {
  const { samsa, shown } = await start();
  const line = '{"user":{"id":12345678901234567891}}';
  await samsa('produce t --key-field user.id', line);
  expect(await shown('t')).toBe(`12345678901234567891=${line};`);
  expect((await samsa('produce t --key-field id', line)).stderr).toContain(
    'line 1 has no field id to use as the key; its fields are user',
  );
});

test.each([
  [
    'AVRO',
    avro(
      { name: 'id', type: 'int' },
      { name: 'zip', type: 'string' },
      { name: 'paid', type: 'boolean' },
      { name: 'tip', type: ['null', 'double'] },
    ),
    { tip: null },
  ],
  [
    'JSON',
    {
      properties: { id: { $ref: '#/$defs/id' }, paid: { type: 'boolean' }, tip: { type: 'number' } },
      $defs: { id: { type: 'integer' } },
    },
    {},
  ],
  [
    'PROTOBUF',
    'syntax = "proto3"; message Order { int32 id = 1; string zip = 2; bool paid = 3; optional double tip = 4; }',
    {},
  ],
] as const)('CSV cells get the types of a %s schema', async (schemaType, schema, tip) => {
  const csv = 'id,zip,paid,tip\n7,01234,TRUE,\n';
  const choices = { keySchema: { subject: 'id' }, valueSchema: { subject: 'order' } };
  const { samsa, shown } = await start({
    schemas: [
      { subject: 'order', schemaType, schema },
      { subject: 'id', schema: '"int"' },
    ],
    topics: [{ name: 'file', recordsFile: file('orders.CSV', csv), keyField: 'id', ...choices }],
  });
  await samsa('produce cli --csv --key-field id --key-schema id --schema order', csv);
  for (const topic of ['file', 'cli']) {
    expect(await shown(topic)).toBe(`7=${JSON.stringify({ id: 7, zip: '01234', paid: true, ...tip })};`);
  }
});

test('a number in CSV may have a plus sign or leading zeros, and a schema rejects a row of totals', async () => {
  const { samsa, shown } = await start({ schemas: [{ subject: 'n', schema: avro({ name: 'n', type: 'double' }) }] });
  const { stderr } = await samsa('produce t --csv --schema n --skip-rejected', 'n\n03\n+1\n-.5\n0\n1E2\n-\nTotal\n');
  expect(await shown('t')).toBe('={"n":3};={"n":1};={"n":-0.5};={"n":0};={"n":100};');
  expect(stderr).toMatch(/skipped line 7.*skipped line 8/s);
});

describe('CSV as other programs export it', () => {
  const optional = (name: string, type: unknown) => ({ name, type: ['null', type] });
  const logical = (type: string, logicalType: string) => ({ type, logicalType });
  const ORDER = avro(
    { name: 'id', type: 'long' },
    optional('gift_note', 'string'),
    optional('paid', 'boolean'),
    optional('price', { ...logical('bytes', 'decimal'), precision: 10, scale: 2 }),
    optional('due', logical('int', 'date')),
    optional('at', logical('long', 'timestamp-millis')),
    optional('opens', logical('int', 'time-millis')),
  );
  const schemas = [{ subject: 'order', schema: ORDER }];
  const times = fc.date({ min: new Date('1950-01-01'), max: new Date('2100-01-01'), noInvalidDate: true });
  const orders = fc.record({
    id: fc.nat(1e6),
    gift_note: fc.option(fc.constantFrom('', 'NULL', '007', 'a, "b"\nc', 'thé')),
    paid: fc.option(fc.boolean()),
    price: fc.option(fc.nat(30).map((halves) => halves / 2)),
    due: fc.option(times.map((time) => time.toISOString().slice(0, 10))),
    at: fc.option(times.map((time) => time.toISOString())),
    opens: fc.option(times.map((time) => time.toISOString().slice(11, 19))),
  });

  interface Dialect {
    readonly header: string;
    readonly nullText?: string;
    readonly timeZone?: string;
    readonly booleans: readonly string[];
    readonly id?: (id: number) => string;
    readonly date?: (iso: string) => string;
    readonly timestamp: (iso: string) => string;
  }
  const header = 'id,gift_note,paid,price,due,at,opens';
  const spaced = (iso: string, hours = 0) =>
    new Date(Date.parse(iso) + hours * 3_600_000).toISOString().replace('T', ' ').slice(0, -1);
  const DIALECTS: Record<string, Dialect> = {
    PostgreSQL: { header, booleans: ['f', 't'], timestamp: (iso) => `${spaced(iso, -5)}-05` },
    MySQL: { header, nullText: '\\N', timeZone: 'UTC', booleans: ['0', '1'], timestamp: (iso) => `${spaced(iso)}000` },
    pandas: {
      header: header.toUpperCase(),
      booleans: ['False', 'True'],
      id: (id) => `${id}.0`,
      date: (iso) => `${iso} 00:00:00`,
      timestamp: (iso) => `${spaced(iso)}+00:00`,
    },
    'a spreadsheet': {
      header: 'ID,Gift Note,Paid,Price,Due,At,Opens',
      timeZone: '+05:30',
      booleans: ['no', 'yes'],
      id: (id) => `00${id}`,
      date: (iso) => iso.replaceAll('-', ''),
      timestamp: (iso) => spaced(iso, 5.5).replaceAll('-', '/'),
    },
  };

  test.each(Object.entries(DIALECTS))('%s gives the keys and values of the same rows in JSON', async (_, dialect) => {
    const { nullText, timeZone, booleans, id = String, date = String, timestamp } = dialect;
    const rows = await fc.sample(orders, { numRuns: 100 });
    const cell = <T>(value: T | null, print: (value: T) => string) =>
      value === null ? (nullText ?? '') : print(value);
    const lines = rows.map((row) => [
      id(row.id),
      cell(row.gift_note, (text) => `"${text.replaceAll('"', '""')}"`),
      cell(row.paid, (paid) => booleans[Number(paid)]!),
      cell(row.price, String),
      cell(row.due, date),
      cell(row.at, timestamp),
      cell(row.opens, (time) => time.replace(/^0/, '')),
    ]);
    const text = [dialect.header, ...lines].join('\n');

    const csv = { ...(nullText && { nullText }), ...(timeZone && { timeZone }) };
    const topic = { name: 'file', recordsFile: file('o.csv', text), keyField: 'id', valueSchema: { subject: 'order' } };
    const { samsa, shown } = await start({ schemas, topics: [{ ...topic, csv }] });
    const flags = `${nullText ? ` --null-text ${nullText}` : ''}${timeZone ? ` --time-zone ${timeZone}` : ''}`;
    expect((await samsa(`produce cli --csv --schema order --key-field id${flags}`, text)).stderr).toBe('');
    await samsa('produce json --schema order --key-field id', rows.map((row) => JSON.stringify(row)).join('\n'));

    const expected = await shown('json');
    expect(expected.split(';')).toHaveLength(rows.length + 1);
    expect([await shown('cli'), await shown('file')]).toEqual([expected, expected]);
  });

  test('a cell that could mean two values is refused with its cause', async () => {
    const { samsa, shown } = await start({ schemas: [{ subject: 'order', schema: ORDER }] });
    const VIENNA = ' --time-zone Europe/Vienna';
    for (const [text, message, flags = ''] of [
      [
        'id,due\n1,46085',
        "line 2: the value does not match version 1 of order: due is a number of unknown unit, such as a spreadsheet's",
      ],
      ['id,due\n1,03/04/2026', 'due may start with the day or the month'],
      ['id;price\n1;1,250', 'price has a comma'],
      ['id,due\n1,2026-03-04 09:00:00', 'due must be a valid date'],
      ['id,at\n1,1772625600', 'at is a number of unknown unit'],
      ['id,opens\n1,930', 'write a valid time of day'],
      ['id,at\n1,2026-03-04 12:00:00', 'at has no time zone: append one, such as Z, or set --time-zone'],
      ['id,at\n1,2026-10-25 02:30:00', 'occurs twice, because the clocks change: add +02:00 or +01:00', VIENNA],
      ['id,at\n1,2026-03-29 02:30:00', 'does not exist', VIENNA],
      ['id\n1', 'the time zone Mars is unknown', ' --time-zone Mars'],
      ['id\n1.23457E+15', 'id is in scientific notation'],
      ['id\n1.000', 'may be decimals or thousands'],
      ['id,gift_note\n1,NULL', 'line 2 has NULL in the column gift_note, which may be null or text: set --null-text'],
      ['id,paid\nNULL,t', 'id must be a 64-bit integer', ' --null-text NULL'],
      ['ID,Id\n1,2', 'the columns ID and Id both match id'],
    ]) {
      expect((await samsa(`produce t --csv --schema order${flags}`, text)).stderr, text).toContain(message);
    }
    expect(await shown('t')).toBe('');

    await samsa(
      `produce t --csv --schema order${VIENNA}`,
      'id,at\n1,2026-03-29 01:30\n2,2026-03-29 03:30\n3,1772625600000',
    );
    expect((await shown('t')).match(/2026[^"]*/g)).toEqual([
      '2026-03-29T00:30:00.000Z',
      '2026-03-29T01:30:00.000Z',
      '2026-03-04T12:00:00.000Z',
    ]);
  });

  test('Protobuf fields get timestamps, wrappers, bytes and the difference between empty and unset', async () => {
    const schema = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      message Order { int64 order_id = 1; optional string note = 2; google.protobuf.BoolValue paid = 3;
        google.protobuf.Timestamp at = 4; bytes token = 5; }`;
    const { samsa, shown } = await start({ schemas: [{ subject: 'p', schemaType: 'PROTOBUF', schema }] });
    const text = 'ORDER_ID,note,paid,at,token\n7.0,"",t,2026-03-04 13:00:00+01,\\x6869\n8,,,,\n';
    await samsa('produce t --csv --schema p --key-field order_id', text);
    expect(await shown('t')).toBe(
      '7={"orderId":"7","note":"","paid":true,"at":"2026-03-04T12:00:00Z","token":"aGk="};8={"orderId":"8","token":""};',
    );
  });

  test('without a schema, every cell stays text unless it is the given null', async () => {
    const { samsa, shown } = await start();
    await samsa('produce t --csv --key-field id', 'id,a,b\n1.0,NULL,');
    await samsa('produce t --csv --null-text NULL', 'a,b,c\n"NULL",NULL,');
    expect(await shown('t')).toBe('1.0={"id":"1.0","a":"NULL","b":""};={"a":"NULL","b":null,"c":""};');
  });
});

test('the ID 1001.0 in JSON gives the key 1001 if a schema encodes the value', async () => {
  const { samsa, shown } = await start({ schemas: [{ subject: 'n', schema: avro({ name: 'id', type: 'int' }) }] });
  await samsa('produce t --schema n --key-field id', '{"id":1001.0}\n{"id":"01001"}');
  expect(await shown('t')).toBe('1001={"id":1001};1001={"id":1001};');
});

test('--skip-rejected skips and lists the lines that do not fit the schema', async () => {
  const { samsa, shown } = await start({ schemas: [PLACES] });
  const input = '{"place":"a"}\n{"place":7}\n\nnot JSON\n{"place":"b"}\n';
  const stopped = await samsa('produce t --schema orders-value', input);
  expect(stopped).toMatchObject({ code: 1, stderr: expect.stringMatching(/line 2: the value.*add --skip-rejected/s) });

  const { code, stderr } = await samsa('produce t --schema orders-value --skip-rejected', input);
  expect(code).toBe(0);
  expect(stderr).toMatch(/^samsa: skipped line 2: .*must be a string\nsamsa: skipped line 4: .*is not JSON.*\n$/);
  expect(await shown('t')).toBe('={"place":"a"};={"place":"b"};');
});

test('input without line breaks is refused before it ends, unless the topic accepts its size', async () => {
  const { broker, samsa, shown } = await start({ topics: [{ name: 'big', configs: { 'max.message.bytes': 6e6 } }] });
  function* endless() {
    for (;;) yield Buffer.alloc(65_536, 'x');
  }
  const refused = await samsa('produce t', Readable.from(endless()));
  expect(refused.stderr).toContain('MESSAGE_TOO_LARGE: line 1: it is longer than the limit of 1048588 bytes');

  const input = `a\n${'x'.repeat(5e6)}\nb\n`;
  expect((await samsa('produce t --skip-rejected', input)).stderr).toContain('skipped line 2');
  expect(await shown('t')).toBe('=a;=b;');
  for (const command of ['produce big', 'produce packed -z gzip']) {
    await samsa(command, input);
    expect((await broker.records(command.split(' ')[1]!)).map(({ value }) => value!.length)).toEqual([1, 5e6, 1]);
  }
});

test('schema delete keeps messages readable unless it is permanent, which needs a confirmation', async () => {
  const newer = { ...PLACES, schema: avro(PLACE, { name: 'note', type: 'string', default: '' }) };
  const { samsa, shown } = await start({ schemas: [PLACES, newer] });
  await samsa('produce t --schema orders-value@1', '{"place":"a"}');
  expect((await samsa('schema delete orders-value misspelled')).code).toBe(1);
  expect((await samsa('schema delete orders-value@1')).stdout).toBe('deleted orders-value, version 1\n');
  expect(await shown('t')).toBe('={"place":"a"};');

  expect((await samsa('schema delete orders-value --permanent')).stderr).toContain('add --yes');
  expect((await samsa('schema delete orders-value --permanent -y')).stdout).toBe(
    'permanently deleted orders-value, versions 1, 2\n',
  );
  expect((await samsa('schema show 1')).code).toBe(1);
});

test("a restore over an init file's records and changed schema succeeds after the commands that it prints", async () => {
  const topics = [{ name: 'orders' }, { name: 'prices', records: [{ key: 'tea', value: '250' }] }];
  const backups = directory();
  const old = await start({ topics, schemas: [PLACES] });
  await old.samsa('produce orders --schema orders-value', '{"place":"bar"}');
  await old.samsa('produce prices -K :', 'tea:300');
  await old.samsa(['backup', '--to', backups]);

  const newer = { ...PLACES, schema: avro({ name: 'note', type: 'string', default: '' }, PLACE) };
  const { broker, samsa, shown } = await start({ topics, schemas: [newer] });
  const address = `localhost:${broker.port}`;
  const restore = () => samsa(['restore', '--from', backups, '-b', address]);
  for (const command of ['topic delete prices', 'schema delete orders-value --permanent']) {
    expect((await restore()).stderr).toContain(`restore again: samsa ${command} -b ${address}\n`);
    expect((await samsa(`${command} --yes`)).code).toBe(0);
  }
  expect((await restore()).code).toBe(0);
  expect(await shown('orders')).toBe('={"place":"bar"};');
  expect(await shown('prices')).toBe('tea=250;tea=300;');
});

test('the command that a restore prints connects to the same cluster', async () => {
  const { broker, samsa } = await start({ topics: [{ name: 'prices', records: [{ value: '250' }] }] });
  const backups = directory();
  await samsa(['backup', '--to', backups]);

  const address = `localhost:${broker.port}`;
  const config = file('client.properties', `bootstrap.servers=${address}`);
  const advice = async (...flags: string[]) =>
    (await samsa(['restore', '--from', backups, ...flags])).stderr.replaceAll('"', '');
  expect(await advice('--command-config', config)).toContain(`samsa topic delete prices --command-config ${config}\n`);
  expect(await advice('-X', `metadata.broker.list=${address}`)).toContain(`samsa topic delete prices -b ${address}\n`);
});
