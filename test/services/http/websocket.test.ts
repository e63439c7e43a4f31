import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { KafkaError } from '../../../protocol/errors.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import { addPartitions, sharedHttp, startHttp as startOwnHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

test('the subprotocol is optional, and a client that offers only others cannot connect', async () => {
  const path = `${(await startHttp()).url}/topics/t/produce/ws`;
  expect((await Client.open(path, 'samsa.json.v1')).socket.protocol).toBe('samsa.json.v1');
  expect((await Client.open(path)).socket.protocol).toBe('');
  await expect(Client.open(path, 'other')).rejects.toThrow('Server sent no subprotocol');
});

test.each(['produce', 'consume'])('a cross-origin page cannot open a %s WebSocket', async (side) => {
  const { call, url } = await startHttp();
  await call('POST', '/topics', { name: 't' });
  const address = `${url.replace('http:', 'ws:')}/topics/t/${side}/ws`;
  const foreign = new WebSocket(address, { origin: 'http://elsewhere.example' });
  const [error] = await once(foreign, 'error');
  expect(error.message).toBe('Unexpected server response: 403');
  const own = new WebSocket(address, { origin: url });
  onTestFinished(() => own.terminate());
  await once(own, 'open');
});

describe('a WebSocket producer', () => {
  test('receives responses in frame order, whether the records succeed or fail', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 1 });
    const client = await Client.open(`${url}/topics/t/produce/ws`);
    client.send({ id: 1, value: 'a' }, { id: 'two', value: { base64: '?' } }, { id: 3, value: 'c', partition: 9 });
    client.send({ id: 4, valeu: 'd' }, { id: 5, value: 'e' });
    client.socket.send('no json');
    client.socket.send(Buffer.from([1]));
    const responses = await client.next(7);
    expect(responses.map(({ id }) => id)).toEqual([1, 'two', 3, undefined, 5, undefined, undefined]);
    expect(responses[0]).toMatchObject({ partition: 0, offset: 0 });
    expect(responses[1].problem.error).toBe('INVALID_REQUEST');
    expect(responses[2].problem?.error ?? responses[2].error).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    expect(responses[3].problem.error).toBe('INVALID_REQUEST');
    expect(responses[4]).toMatchObject({ partition: 0, offset: 1 });
    expect((await call('GET', '/consume?topic=t')).body.messages).toHaveLength(2);
  });

  test('that sends 5,000 records in a burst has them written in order', { tags: 'long' }, async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 1 });
    const client = await Client.open(`${url}/topics/t/produce/ws`);
    for (let i = 0; i < 5000; i++) client.send({ id: i, value: `${i}` });
    const responses = await client.next(5000);
    expect(responses.map(({ id, offset }) => [id, offset])).toEqual(responses.map((_, i) => [i, i]));
    const { messages } = (await call('GET', '/consume?topic=t&max=5000')).body;
    expect(messages.map(({ value }: { value: string }) => Number(value))).toEqual(responses.map((_, i) => i));
  });

  test('gets an error for each record if the topic is missing', async () => {
    const { url } = await startHttp({ 'auto.create.topics.enable': 'false' });
    const client = await Client.open(`${url}/topics/none/produce/ws`);
    client.send({ id: 1, value: 'a' });
    expect((await client.next())[0]).toMatchObject({ id: 1, problem: { error: 'UNKNOWN_TOPIC_OR_PARTITION' } });
  });
});

describe('a WebSocket consumer', () => {
  async function withMessages(count: number, settings: Record<string, string> = {}) {
    const started = await startHttp(settings);
    await started.call('POST', '/topics', { name: 't', partitions: 1 });
    const records = Array.from({ length: count }, (_, i) => ({ value: `${i}` }));
    if (count > 0) await started.call('POST', '/produce', { topic: 't', records });
    return started;
  }

  test('receives one message per permit, and no more', async () => {
    const { call, url } = await withMessages(10);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest`);
    client.send({ type: 'permit', count: 3 });
    expect((await client.next(3)).map(({ id }) => id)).toEqual(['0:0', '0:1', '0:2']);
    await call('GET', '/health');
    expect(client.waiting).toBe(0);
    client.send({ type: 'permit', count: 100 });
    expect((await client.next(7)).map(({ value }) => value)).toEqual(['3', '4', '5', '6', '7', '8', '9']);
    await call('POST', '/produce', { topic: 't', value: 'new' });
    expect((await client.next())[0].value).toBe('new');
  });

  test('is notified of the offset up to which it has acknowledged all messages', async () => {
    const { url } = await withMessages(3);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest&ack=true`);
    client.send({ type: 'permit', count: 3 });
    await client.next(3);
    client.send({ type: 'ack', id: '0:1' }, { type: 'ack', id: '0:0' }, { type: 'ack', id: '0:2' });
    const positions = (await client.until(({ offset }) => offset === '0:3')).map(({ offset }) => offset);
    // The server may skip intermediate positions, but never reports a position beyond the acknowledged messages.
    expect(['0:0', '0:2', '0:3']).toEqual(expect.arrayContaining(positions));
    expect(positions).toEqual([...positions].sort());
  });

  test('that rejects a message receives it again, using up another permit, even if there are no new messages', async () => {
    const { url } = await withMessages(2);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest&ack=true`);
    client.send({ type: 'permit', count: 10 });
    await client.next(2);
    client.send({ type: 'nack', id: '0:0' });
    expect((await client.next())[0]).toMatchObject({ id: '0:0', redelivery: 1, value: '0' });
    client.send({ type: 'nack', id: '0:0' });
    expect((await client.next())[0]).toMatchObject({ id: '0:0', redelivery: 2 });
  });

  test.each([
    ['invalid JSON', '{'],
    ['a binary frame', Buffer.from('{"type":"permit","count":1}')],
    ['a frame of an unknown type', '{"type":"pause"}'],
    ['an acknowledgement of an undelivered record', '{"type":"ack","id":"0:7"}'],
    ['an acknowledgement with several offsets', '{"type":"ack","id":"0:0,0:1"}'],
    ['a permit count of zero', '{"type":"permit","count":0}'],
  ])('that sends %s gets an error and is disconnected', async (_name, frame) => {
    const { url } = await withMessages(1);
    const client = await Client.consume(`${url}/topics/t/consume/ws`);
    client.socket.send(frame);
    expect((await client.next())[0]).toMatchObject({ type: 'problem', problem: { error: 'INVALID_REQUEST' } });
    expect((await once(client.socket, 'close'))[0]).toBe(1008);
  });

  test('that keeps rejecting a message waits twice as long for each redelivery as for the previous one', async () => {
    const { url } = await withMessages(1);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest&ack=true`);
    client.send({ type: 'permit', count: 10 });
    await client.next();
    const waitsMs: number[] = [];
    for (let refusals = 1; refusals <= 3; refusals++) {
      const refusedMs = performance.now();
      client.send({ type: 'nack', id: '0:0' });
      expect((await client.next())[0].redelivery).toBe(refusals);
      waitsMs.push(performance.now() - refusedMs);
    }
    // A timer may fire up to a millisecond early.
    expect(waitsMs.map((ms, at) => ms >= 100 * 2 ** at - 2)).toEqual([true, true, true]);
  });

  test('has a limit on unacknowledged messages, and messages that it has rejected count towards that limit', async () => {
    const { url } = await withMessages(1100);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest&ack=true`);
    client.send({ type: 'permit', count: 1000 });
    const ids = (await client.next(1000)).map(({ id }) => id);
    client.send(...ids.map((id) => ({ type: 'nack', id })), { type: 'permit', count: 2000 });
    const again = (await client.next(1000)).map(({ id, redelivery }) => [id, redelivery]);
    expect(again).toEqual(ids.map((id) => [id, 1]));
    client.send({ type: 'ack', id: ids[0] });
    const [, next] = await client.until(({ id }) => id !== undefined);
    expect(next.id).toBe('0:1000');
  });

  test('can have up to 1 MiB of unacknowledged messages, or a single larger message', { tags: 'long' }, async () => {
    const { call, url } = await startHttp({ 'message.max.bytes': '4000000', 'http.stream.buffer.bytes': '65536' });
    await call('POST', '/topics', { name: 't', partitions: 1 });
    for (const bytes of [600_000, 600_000, 2_000_000, 1]) {
      await call('POST', '/produce', { topic: 't', value: 'x'.repeat(bytes) });
    }
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest&ack=true`);
    client.send({ type: 'permit', count: 10 });
    const ids = (await client.next(2)).map(({ id }) => id);
    for (let i = 0; i < 20; i++) await call('GET', '/health');
    expect(client.waiting).toBe(0);
    client.send(...ids.map((id) => ({ type: 'ack', id })));
    const third = (await client.until(({ id }) => id === '0:2')).at(-1);
    client.send({ type: 'ack', id: third.id });
    await client.until(({ id }) => id === '0:3');
  });

  test('receives its start offset, so that it can reconnect later without missing messages', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 2 });
    await call('POST', '/produce', { topic: 't', value: 'before', partition: 1 });
    const first = await Client.open(`${url}/topics/t/consume/ws`);
    const [{ type, offset }] = await first.next();
    expect([type, offset]).toEqual(['assigned', '0:0,1:1']);
    first.socket.terminate();
    await call('POST', '/produce', { topic: 't', value: 'between', partition: 1 });
    const second = await Client.consume(`${url}/topics/t/consume/ws?offset=${offset}`);
    second.send({ type: 'permit', count: 10 });
    expect((await second.next())[0].value).toBe('between');
  });

  test('receives messages from newly added partitions', async () => {
    const clock = new AdjustableClock();
    const http = await startHttp({ 'http.stream.heartbeat.ms': '60000' }, { clock });
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const client = await Client.consume(`${http.url}/topics/t/consume/ws`);
    client.send({ type: 'permit', count: 10 });
    await addPartitions(http, 't', 2);
    await http.call('POST', '/produce', { topic: 't', value: 'added', partition: 1 });
    await clock.advance(31_000);
    // The consumer's current read blocks until a message arrives, so produce one to unblock it.
    await http.call('POST', '/produce', { topic: 't', value: 'old', partition: 0 });
    expect((await client.next(2)).map(({ value }) => value).sort()).toEqual(['added', 'old']);
  });

  test('is sent an error that is classified as a server error, not a client error, if the broker fails', async () => {
    const onClient = (client: LocalClient): void => {
      client.request = async () => {
        throw new KafkaError('BROKER_NOT_AVAILABLE', 'not now');
      };
    };
    const { url } = await startHttp({}, { onClient });
    const client = new Client(`${url}/topics/t/consume/ws`);
    expect((await client.next())[0].problem.error).toBe('BROKER_NOT_AVAILABLE');
    expect((await once(client.socket, 'close'))[0]).toBe(1011);
  });

  test('gets an error and is disconnected if the topic is missing', async () => {
    const { url } = await startHttp();
    const client = new Client(`${url}/topics/none/consume/ws`);
    expect((await client.next())[0].problem.error).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  });

  test('that sends a frame larger than http.request.max.bytes is disconnected, and the server keeps running', async () => {
    const { call, url } = await withMessages(1, { 'http.request.max.bytes': '1024' });
    const client = await Client.consume(`${url}/topics/t/consume/ws`);
    client.socket.send('x'.repeat(2000));
    expect((await once(client.socket, 'close'))[0]).toBe(1009);
    expect((await call('GET', '/health')).status).toBe(200);
  });

  test('that stops reading causes backpressure, and receives all messages once it resumes', {
    tags: 'long',
  }, async () => {
    let readBytes = 0;
    const { call, url } = await startHttp({}, { onFetched: (bytes) => (readBytes += bytes) });
    await call('POST', '/topics', { name: 't', partitions: 1 });
    const total = 800;
    const value = 'x'.repeat(50_000);
    for (let sent = 0; sent < total; sent += 20) {
      await call('POST', '/produce', { topic: 't', records: Array.from({ length: 20 }, () => ({ value })) });
    }
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest`);
    client.socket.pause();
    client.send({ type: 'permit', count: total });
    // Wait until the socket buffers are full. On Linux, the receive buffer holds at most 6 MB and the send buffer at
    // most 4 MB.
    for (let before = -1; before !== readBytes || readBytes === 0;) {
      before = readBytes;
      for (let i = 0; i < 50; i++) await call('GET', '/health');
    }
    expect(readBytes).toBeLessThan(15_000_000);
    client.socket.resume();
    expect((await client.next(total)).at(-1).id).toBe(`0:${total - 1}`);
  });

  test('is disconnected on shutdown', async () => {
    const { call, url, http } = await startOwnHttp();
    await call('POST', '/topics', { name: 't' });
    const client = await Client.consume(`${url}/topics/t/consume/ws`);
    const closed = once(client.socket, 'close');
    await http.stop();
    expect((await closed)[0]).toBe(1001);
  });
});
