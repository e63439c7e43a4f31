import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { sharedHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

const BINARY = 'samsa.binary.v1';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(/\s/g, ''), 'hex');

async function withTopic() {
  const started = await startHttp();
  await started.call('POST', '/topics', { name: 't', partitions: 2 });
  return started;
}

describe('samsa.binary.v1', () => {
  test('is used if the client requests this subprotocol; otherwise JSON is used', async () => {
    const { url } = await withTopic();
    expect((await Client.open(`${url}/topics/t/produce/ws`, BINARY)).socket.protocol).toBe(BINARY);
    expect((await Client.open(`${url}/topics/t/produce/ws`, 'samsa.json.v1')).socket.protocol).toBe('samsa.json.v1');
    expect((await Client.open(`${url}/topics/t/produce/ws`)).socket.protocol).toBe('');
  });

  // The frames are hand-encoded from the specification in docs/http.md.
  test('produces records and responds in order', async () => {
    const { call, url } = await withTopic();
    const client = await Client.open(`${url}/topics/t/produce/ws`, BINARY);
    // This frame has ID 7, partition 1, timestamp 1700000000000, key 0x00ff, value "a", and a header "h" with the value
    // 0x01.
    client.socket.send(
      hex('01 00000007 00000001 0000018bcfe56800 00000002 00ff 00000001 61 00000001 00000001 68 00000001 01'),
    );
    // This frame has ID 8, and no partition, timestamp, key, value or headers.
    client.socket.send(hex('01 00000008 ffffffff ffffffffffffffff ffffffff ffffffff 00000000'));
    // This frame has ID 9 and targets a partition that does not exist.
    client.socket.send(hex('01 00000009 00000063 ffffffffffffffff ffffffff ffffffff 00000000'));
    const [first, second, third] = await client.next(3);
    expect(first).toEqual(hex('02 00000007 0000 00000001 0000000000000000 0000018bcfe56800'));
    expect(second.subarray(0, 7)).toEqual(hex('02 00000008 0000'));
    // Error code 3 is UNKNOWN_TOPIC_OR_PARTITION.
    expect(third.subarray(0, 7)).toEqual(hex('02 00000009 0003'));
    const { messages } = (await call('GET', '/consume?topic=t&partition=1&format=base64')).body;
    expect(messages[0]).toEqual({
      ...{ topic: 't', partition: 1, offset: 0, timestamp: 1_700_000_000_000 },
      key: { base64: 'AP8=' },
      value: { base64: 'YQ==' },
      headers: { h: { base64: 'AQ==' } },
    });
  });

  test('delivers one message per permit and accepts acknowledgements', async () => {
    const { call, url } = await withTopic();
    const record = { partition: 1, timestamp: 1_700_000_000_000, key: { base64: 'AP8=' }, headers: { h: null } };
    await call('POST', '/produce', {
      topic: 't',
      records: [
        { ...record, value: 'a' },
        { ...record, value: null },
      ],
    });
    const client = await Client.open(`${url}/topics/t/consume/ws?offset=earliest&ack=true`, BINARY);
    expect((await client.next())[0]).toEqual(hex('22 00000002 00000000 0000000000000000 00000001 0000000000000000'));
    client.socket.send(hex('10 00000002'));
    const head = '20 00000001 000000000000000';
    const [first, second] = await client.next(2);
    expect(first).toEqual(
      hex(`${head}0 0000018bcfe56800 0000 00000002 00ff 00000001 61 00000001 00000001 68 ffffffff`),
    );
    expect(second).toEqual(hex(`${head}1 0000018bcfe56800 0000 00000002 00ff ffffffff 00000001 00000001 68 ffffffff`));
    client.socket.send(hex('11 00000001 0000000000000000'));
    // Two partitions: partition 0 at offset 0, and partition 1 at offset 1.
    expect((await client.next())[0]).toEqual(hex('21 00000002 00000000 0000000000000000 00000001 0000000000000001'));
    client.socket.send(hex('12 00000001 0000000000000001'));
    client.socket.send(hex('10 00000001'));
    expect((await client.next())[0]).toEqual(
      hex(`${head}1 0000018bcfe56800 0001 00000002 00ff ffffffff 00000001 00000001 68 ffffffff`),
    );
  });

  test('notifies a group member of its partition assignment', async () => {
    const { url } = await withTopic();
    const client = await Client.open(`${url}/topics/t/consume/ws?group=readers`, BINARY);
    expect((await client.next())[0]).toEqual(hex('22 00000002 00000000 0000000000000000 00000001 0000000000000000'));
  });

  test.each([
    ['a frame of an unknown type', hex('55')],
    ['an empty frame', Buffer.alloc(0)],
    ['a truncated frame', hex('10 0000')],
    ['a frame with trailing bytes', hex('10 00000001 00')],
    ['a permit count of zero', hex('10 00000000')],
    ['a permit count above one million', hex('10 000f4241')],
    ['a text frame', '{"type":"permit","count":1}'],
    ['an offset above 2^53', hex('11 00000000 7fffffffffffffff')],
  ])('%s causes an error and closes the socket', async (_name, frame) => {
    const { url } = await withTopic();
    const client = await Client.consume(`${url}/topics/t/consume/ws?ack=true`, BINARY);
    client.socket.send(frame);
    const [problem] = await client.next();
    // The frame contains HTTP status 400 and error code 42 (INVALID_REQUEST).
    expect(problem.subarray(0, 5)).toEqual(hex('7f 0190 002a'));
    expect((await once(client.socket, 'close'))[0]).toBe(1008);
  });

  test.each([
    ['whose length exceeds the frame', hex('01 00000001 ffffffff ffffffffffffffff 7fffffff')],
    [
      'with a null header key',
      hex('01 00000001 ffffffff ffffffffffffffff ffffffff ffffffff 00000001 ffffffff ffffffff'),
    ],
    ['with an excessive header count', hex('01 00000001 ffffffff ffffffffffffffff ffffffff ffffffff 7fffffff')],
  ])('a record %s is rejected without affecting other records', async (_name, frame) => {
    const { url } = await withTopic();
    const client = await Client.open(`${url}/topics/t/produce/ws`, BINARY);
    client.socket.send(frame);
    client.socket.send(hex('01 00000002 00000000 ffffffffffffffff ffffffff ffffffff 00000000'));
    const [bad, good] = await client.next(2);
    expect(bad.subarray(0, 7)).toEqual(hex('02 00000001 002a'));
    expect(good.subarray(0, 11)).toEqual(hex('02 00000002 0000 00000000'));
  });
});
