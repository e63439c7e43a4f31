import { readFileSync } from 'node:fs';
import { PassThrough, Readable, Writable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { wire } from '../../src/cli/wire.ts';
import { isLong } from '../support/long.ts';

interface HandlerResponse {
  name: string | null;
  version: number | null;
  json?: unknown;
  hex?: string;
  error?: string;
}

async function responses(input: Readable, frame = false): Promise<HandlerResponse[]> {
  const parts: Buffer[] = [];
  const output = new Writable({
    write(chunk: Buffer, _, done) {
      parts.push(chunk);
      done();
    },
  });
  await wire(input, output, { frame });
  const text = Buffer.concat(parts).toString();
  expect(text === '' || text.endsWith('\n')).toBe(true);
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

function ask(lines: readonly (object | string)[], frame = false): Promise<HandlerResponse[]> {
  const text = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
  return responses(Readable.from([Buffer.from(`${text}\n`)]), frame);
}

async function askOne(line: object | string, frame = false): Promise<HandlerResponse> {
  const [response, ...more] = await ask([line], frame);
  expect(more).toEqual([]);
  return response!;
}

function golden(file: string): string {
  return gunzipSync(readFileSync(new URL(`../golden/${file}`, import.meta.url))).toString();
}

// An ApiVersionsRequest v3 frame (API key 18) with client ID "c", correlation ID 7, software name "s" and software
// version "1".
const apiVersionsFrame = '0012000300000007000163000273023100';
const apiVersionsJson = {
  header: { requestApiKey: 18, requestApiVersion: 3, correlationId: 7, clientId: 'c' },
  body: { clientSoftwareName: 's', clientSoftwareVersion: '1' },
};

function sized(hex: string): string {
  return (hex.length / 2).toString(16).padStart(8, '0') + hex;
}

describe('samsa wire', () => {
  test.each([isLong ? 'messages-wide.jsonl.gz' : 'messages.jsonl.gz'])(
    'decodes and re-encodes every message in %s to the same bytes',
    { tags: 'both' },
    async (file) => {
      const lines = golden(file);
      const expected: HandlerResponse[] = lines
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line));
      const bytes = Buffer.from(lines);
      const chunks = Array.from({ length: Math.ceil(bytes.length / 65_536) }, (_, index) =>
        bytes.subarray(index * 65_536, (index + 1) * 65_536),
      );
      const given = await responses(Readable.from(chunks));
      expect(given.map(({ name, version, hex }) => ({ name, version, hex }))).toEqual(
        expected.map(({ name, version, hex }) => ({ name, version, hex })),
      );
    },
  );

  test('outputs the decoded message in Kafka’s JSON format, without losing precision in 64-bit integers', async () => {
    const line = { name: 'InitProducerIdResponse', version: 0, hex: '00000001002a7fffffffffffffff0003' };
    expect(await askOne(line)).toEqual({
      name: 'InitProducerIdResponse',
      version: 0,
      json: { throttleTimeMs: 1, errorCode: 42, producerId: '9223372036854775807', producerEpoch: 3 },
      hex: line.hex,
    });
  });

  test('preserves unknown tagged fields', async () => {
    // One unknown tagged field: tag 99, 2 bytes.
    const hex = `${apiVersionsFrame.slice(24, -2)}016302beef`;
    const response = await askOne({ name: 'ApiVersionsRequest', version: 3, hex });
    expect(response).toMatchObject({ json: apiVersionsJson.body, hex });
  });

  test('writes one result for each input line, in input order, even for invalid lines', async () => {
    const given = await ask([
      { name: 'HeartbeatResponse', version: 0, hex: '0000' },
      'not json',
      '',
      '[1]',
      'null',
      { version: 0, hex: '' },
      { name: 'HeartbeatResponse', hex: '0000' },
      { name: 'NoSuchRequest', version: 0, hex: '' },
      { name: 'constructor', version: 0, hex: '' },
      { name: 'HeartbeatResponse', version: 99, hex: '0000' },
      { name: 'HeartbeatResponse', version: 0.5, hex: '0000' },
      { name: 'HeartbeatResponse', version: '0', hex: '0000' },
      { name: 7, version: 0, hex: '0000' },
      { name: 'HeartbeatResponse', version: 0 },
      { name: 'HeartbeatResponse', version: 0, hex: '00zz' },
      { name: 'HeartbeatResponse', version: 0, hex: '000' },
      { name: 'HeartbeatResponse', version: 0, hex: '00' },
      { name: 'HeartbeatResponse', version: 0, hex: '000000' },
      { name: 'SyncGroupResponse', version: 0, hex: '00007fffffff' },
      { name: 'HeartbeatResponse', version: 0, hex: '001B' },
    ]);
    expect(given.map(({ name, version, hex, error }) => hex ?? [name, version, error])).toEqual([
      '0000',
      [null, null, 'the line is not JSON'],
      [null, null, 'the line is not JSON'],
      [null, null, 'the line is not a JSON object'],
      [null, null, 'the line is not a JSON object'],
      [null, 0, 'name is missing'],
      ['HeartbeatResponse', null, 'version is missing'],
      ['NoSuchRequest', 0, 'NoSuchRequest is not a Kafka message type'],
      ['constructor', 0, 'constructor is not a Kafka message type'],
      ['HeartbeatResponse', 99, 'HeartbeatResponse supports versions 0 to 4, not 99'],
      ['HeartbeatResponse', null, 'version is not an integer'],
      ['HeartbeatResponse', null, 'version is not an integer'],
      [null, null, 'name is not a string'],
      ['HeartbeatResponse', 0, 'hex is missing'],
      ['HeartbeatResponse', 0, 'hex has an invalid digit pair at position 2'],
      ['HeartbeatResponse', 0, 'hex has an invalid digit pair at position 2'],
      ['HeartbeatResponse', 0, '2 bytes needed at byte 0, but only 1 remain'],
      ['HeartbeatResponse', 0, '1 bytes are left after HeartbeatResponse version 0'],
      ['SyncGroupResponse', 0, expect.stringContaining('2147483647 bytes needed')],
      '001b',
    ]);
  });

  test('accepts arbitrarily chunked input and a last line without a newline', async () => {
    const line = JSON.stringify({ name: 'HeartbeatResponse', version: 0, hex: '001b', type: 'héllo' });
    const bytes = Buffer.from(`${line}\r\n${line}`);
    const given = await responses(Readable.from([...bytes].map((byte) => Buffer.of(byte))));
    expect(given.map(({ hex }) => hex)).toEqual(['001b', '001b']);
  });

  test('returns nothing for empty input', async () => expect(await responses(Readable.from([]))).toEqual([]));

  test('applies backpressure when its output is consumed slowly', { tags: 'long' }, async () => {
    const line = Buffer.from(`${JSON.stringify({ name: 'HeartbeatResponse', version: 0, hex: '001b' })}\n`);
    let read = 0;
    async function* endless(): AsyncGenerator<Buffer> {
      for (; read < 100_000; read++) yield line;
    }
    const output = new PassThrough({ highWaterMark: 100 });
    const done = wire(Readable.from(endless()), output, { frame: false });
    await new Promise((resolve) => output.once('readable', resolve));
    for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
    expect(read).toBeLessThan(1000);
    output.resume();
    await done;
    expect(read).toBe(100_000);
  });

  test('exits without an error when its output is closed', async () => {
    const output = new Writable({
      write(_chunk, _encoding, done) {
        done(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }));
      },
    });
    await wire(Readable.from([Buffer.from('x\n')]), output, { frame: false });
  });
});

describe('samsa wire --frame', () => {
  test.each([
    ['with a size prefix', sized(apiVersionsFrame)],
    ['without a size prefix', apiVersionsFrame],
  ])('identifies the API of a request and decodes the request %s', async (_, hex) => {
    expect(await askOne({ hex }, true)).toEqual({
      name: 'ApiVersionsRequest',
      version: 3,
      json: apiVersionsJson,
      hex,
    });
    expect((await askOne({ name: 'ApiVersionsRequest', version: 3, hex }, true)).hex).toBe(hex);
  });

  test('decodes a response using the header version that matches its API version', async () => {
    const given = await ask(
      [
        // The cases are a non-flexible version, a flexible version, and ApiVersions, whose response header is never
        // flexible.
        { name: 'HeartbeatResponse', version: 3, hex: sized('0000000700000000001b') },
        { name: 'HeartbeatResponse', version: 4, hex: sized('000000070000000000001b00') },
        { name: 'ApiVersionsResponse', version: 3, hex: sized('000000070023010000000000') },
      ],
      true,
    );
    const header = { correlationId: 7 };
    expect(given.map(({ json }) => json)).toEqual([
      { header, body: { throttleTimeMs: 0, errorCode: 27 } },
      { header, body: { throttleTimeMs: 0, errorCode: 27 } },
      { header, body: { errorCode: 35, apiKeys: [], throttleTimeMs: 0 } },
    ]);
    expect(given[0]!.hex).toBe('0000000a0000000700000000001b');
  });

  test('preserves unknown tagged fields in the header', async () => {
    const hex = sized(`${apiVersionsFrame.slice(0, 22)}${'016302beef'}${apiVersionsFrame.slice(24)}`);
    expect(await askOne({ hex: sized(apiVersionsFrame) }, true)).toMatchObject({ json: apiVersionsJson });
    expect(await askOne({ hex }, true)).toMatchObject({ json: apiVersionsJson, hex });
  });

  test('accepts an unprefixed frame whose first bytes happen to look like a size prefix', async () => {
    // The correlation ID is 6 and exactly 6 bytes follow it, so it could be mistaken for a size prefix.
    const hex = '00000006000000010016';
    expect(await askOne({ name: 'HeartbeatResponse', version: 1, hex }, true)).toMatchObject({
      json: { header: { correlationId: 6 }, body: { throttleTimeMs: 1, errorCode: 22 } },
      hex,
    });
  });

  test('reports frames that do not match the given name or version', async () => {
    const given = await ask(
      [
        { name: 'ProduceRequest', hex: sized(apiVersionsFrame) },
        { version: 2, hex: sized(apiVersionsFrame) },
        { hex: sized('7fff000300000007000163') },
        { name: 'HeartbeatResponse', hex: sized('00000007001b') },
        { name: 'ApiVersionsRequest', hex: sized(`${apiVersionsFrame}00`) },
        { hex: '' },
        { hex: '0012' },
        { hex: '0012006300000007ffff00' },
      ],
      true,
    );
    expect(given.map(({ error }) => error)).toEqual([
      'the frame is a ApiVersionsRequest, not a ProduceRequest',
      'the frame has version 3, not 2',
      'a request with API key 32767, which is unknown to Kafka',
      'version is missing, and a response does not include it',
      '1 bytes are left after ApiVersionsRequest version 3',
      '2 bytes needed at byte 0, but only 0 remain',
      '2 bytes needed at byte 2, but only 0 remain',
      'ApiVersionsRequest supports versions 0 to 5, not 99',
    ]);
  });
});
