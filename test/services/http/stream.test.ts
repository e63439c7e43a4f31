import { get } from 'node:http';
import { describe, expect, test } from 'vitest';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import { eventually } from '../../support/eventually.ts';
import { HTTP_NEVER_MS } from '../../support/timeouts.ts';
import { EventReader } from './event-reader.ts';
import { addPartitions, LONG_WAITS, sharedHttp, startHttp as startOwnHttp } from './support.ts';

const startHttp = sharedHttp();

/** Matches an event ID, which ends with the start of the topic ID. */
const idAt = (offsets: string) => expect.stringMatching(`^${offsets}@[\\w-]{8}$`);

describe('server-sent events', () => {
  test('resume after Last-Event-ID in all partitions, without gaps or duplicates', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 3 });
    const records = Array.from({ length: 90 }, (_, i) => ({ value: `${i}`, partition: i % 3 }));
    await call('POST', '/produce', { topic: 't', records });
    const seen: string[] = [];
    let id: string | undefined;
    for (const count of [1, 7, 30, 52]) {
      const reader = await EventReader.open(`${url}/topics/t/stream?offset=earliest`, id);
      expect(reader.response.headers['content-type']).toMatch(/^text\/event-stream/);
      const read = await reader.messages(count);
      seen.push(...read.values);
      id = read.id;
      reader.close();
    }
    expect(id).toEqual(idAt('0:30,1:30,2:30'));
    expect(seen.map(Number).sort((a, b) => a - b)).toEqual(records.map((_, i) => i));
  });

  test('start with new messages if no offset is given', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/produce', { topic: 't', value: 'before' });
    const reader = await EventReader.open(`${url}/topics/t/stream`);
    await call('POST', '/produce', { topic: 't', value: 'after' });
    expect((await reader.messages(1)).values).toEqual(['after']);
  });

  test('can be filtered by key and partition, and their event IDs advance past the messages that were filtered out', async () => {
    const { call, url } = await startHttp({ 'http.stream.heartbeat.ms': '100' });
    await call('POST', '/topics', { name: 't', partitions: 2 });
    const records = [0, 1].flatMap((partition) =>
      ['a', 'b'].map((key) => ({ key, value: `${key}${partition}`, partition })),
    );
    await call('POST', '/produce', { topic: 't', records });
    const byKey = await EventReader.open(`${url}/topics/t/stream?offset=earliest&key=a`);
    expect((await byKey.messages(2)).values.sort()).toEqual(['a0', 'a1']);
    expect(await byKey.next()).toEqual({ event: 'position', id: idAt('0:2,1:2'), data: '' });
    const byPartition = await EventReader.open(`${url}/topics/t/stream?offset=earliest&partition=1`);
    expect(await byPartition.messages(2)).toEqual({ values: ['a1', 'b1'], id: idAt('1:2') });
  });

  test('end with an error event when the topic is deleted', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't' });
    const reader = await EventReader.open(`${url}/topics/t/stream`);
    await reader.next();
    await call('DELETE', '/topics/t');
    const event = await reader.next();
    expect(event?.event).toBe('error');
    expect(JSON.parse(event!.data!)).toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    expect(await reader.next()).toBeUndefined();
  });

  test('are not sent if an error occurs before the first event; the client gets a problem details response instead', async () => {
    const { call } = await startHttp();
    await call('POST', '/topics', { name: 't' });
    expect((await call('GET', '/topics/none/stream')).body).toMatchObject({ status: 404 });
    expect((await call('GET', '/topics/t/stream?partition=9')).body).toMatchObject({ status: 404 });
    expect((await call('GET', '/topics/t/stream?offset=0:99')).body).toMatchObject({ status: 416 });
  });

  test('report the start position before the first message', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 2 });
    await call('POST', '/produce', { topic: 't', value: 'before', partition: 1 });
    const reader = await EventReader.open(`${url}/topics/t/stream`);
    expect(await reader.next()).toEqual({ event: 'position', id: idAt('0:0,1:1'), data: '' });
  });

  test('resume without a gap in a client that, like Firefox, remembers only the IDs of events with a data field', async () => {
    const { call, url } = await startHttp();
    await call('POST', '/produce', { topic: 't', value: 'before' });
    const first = await EventReader.open(`${url}/topics/t/stream`);
    const event = await first.next();
    first.close();
    await call('POST', '/produce', { topic: 't', value: 'while disconnected' });

    const second = await EventReader.open(`${url}/topics/t/stream`, event?.data === undefined ? undefined : event.id);
    await call('POST', '/produce', { topic: 't', value: 'after' });
    expect((await second.messages(1)).values).toEqual(['while disconnected']);
  });

  test('include newly added partitions, and end with an error if the topic has more than 512 partitions', {
    tags: 'long',
  }, async () => {
    const clock = new AdjustableClock();
    const http = await startHttp({}, { clock });
    await http.call('POST', '/topics', { name: 't', partitions: 511 });
    const reader = await EventReader.open(`${http.url}/topics/t/stream`);
    await reader.next();
    for (const partitions of [512, 513]) {
      await addPartitions(http, 't', partitions);
      await http.call('POST', '/produce', { topic: 't', value: 'added', partition: partitions - 1 });
      await clock.advance(31_000);
      // The stream's current read blocks until a message arrives, so produce one to unblock it.
      await http.call('POST', '/produce', { topic: 't', value: 'old', partition: 0 });
      if (partitions === 512) expect((await reader.messages(2)).values.sort()).toEqual(['added', 'old']);
    }
    let event = await reader.next();
    // The stream may notice the partition before or after it has sent the last message.
    while (event !== undefined && event.event !== 'error') event = await reader.next();
    expect(event?.event).toBe('error');
    expect(JSON.parse(event!.data!)).toMatchObject({ error: 'INVALID_REQUEST' });
    expect(await reader.next()).toBeUndefined();
  });

  test('have IDs that fit in a request header even if the topic has 512 partitions', { tags: 'long' }, async () => {
    const { call, url } = await startHttp();
    await call('POST', '/topics', { name: 't', partitions: 520 });
    const wanted = Array.from({ length: 512 }, (_, i) => 8 + i);
    const records = wanted.map((partition) => ({ value: String(partition), partition }));
    await call('POST', '/produce', { topic: 't', records });
    const path = `${url}/topics/t/stream?offset=earliest&partition=${wanted.join()}`;
    const first = await EventReader.open(path);
    const { values, id } = await first.messages(200);
    first.close();
    const second = await EventReader.open(path, id);
    values.push(...(await second.messages(312)).values);
    expect(values.map(Number).sort((a, b) => a - b)).toEqual(wanted);
    // Node also accepts the header when every offset has the maximum number of digits.
    const longest = wanted.map((partition) => `${partition}:${Number.MAX_SAFE_INTEGER}`).join();
    const third = await EventReader.open(path, longest);
    expect(third.response.statusCode).toBe(416);
  });

  test('tell browsers when to retry if the request limit has been reached, whereas other clients get a 503 response', async () => {
    const { call, url } = await startHttp({ ...LONG_WAITS, 'http.max.in.flight.requests': '1' });
    await call('POST', '/topics', { name: 't' });
    const waiting = await EventReader.open(`${url}/topics/t/stream`);
    waiting.close();
    const held = get(`${url}/consume?topic=t&wait=${HTTP_NEVER_MS}`);
    held.on('error', () => {});
    await eventually(async () => expect((await call('GET', '/topics')).status).toBe(503));
    expect((await call('GET', '/topics/t/stream')).status).toBe(503);
    const responses = await Promise.all(
      [1, 2].map(async () => {
        const response = await fetch(`${url}/topics/t/stream`, { headers: { accept: 'text/event-stream' } });
        expect(response.status).toBe(200);
        expect(response.headers.get('content-type')).toMatch(/^text\/event-stream/);
        return response.text();
      }),
    );
    const retriesMs = responses.map((text) => Number(/^retry: (\d+)\n/.exec(text)?.[1]));
    for (const ms of retriesMs) expect(ms).toBeGreaterThanOrEqual(1000);
    expect(retriesMs[0]).not.toBe(retriesMs[1]);
    held.destroy();
    // Permanent errors are reported by HTTP status, which stops an EventSource from reconnecting.
    await eventually(async () => {
      const none = await fetch(`${url}/topics/none/stream`, { headers: { accept: 'text/event-stream' } });
      expect(none.status).toBe(404);
    });
  });

  test('stop when the server shuts down', async () => {
    const { call, url, http } = await startOwnHttp();
    await call('POST', '/topics', { name: 't' });
    const reader = await EventReader.open(`${url}/topics/t/stream`);
    await reader.next();
    await http.stop();
    expect(await reader.next()).toBeUndefined();
  });

  test('are paused by backpressure while a client is stalled, and are all delivered once it resumes reading', {
    tags: 'long',
  }, async () => {
    let readBytes = 0;
    const { call, url } = await startHttp({}, { onFetched: (bytes) => (readBytes += bytes) });
    await call('POST', '/topics', { name: 't', partitions: 1 });
    const value = 'x'.repeat(50_000);
    const total = 1000;
    for (let sent = 0; sent < total; sent += 20) {
      await call('POST', '/produce', { topic: 't', records: Array.from({ length: 20 }, () => ({ value })) });
    }
    const reader = await EventReader.open(`${url}/topics/t/stream?offset=earliest`);
    reader.response.pause();
    // The server keeps reading from the topic until the socket buffers are full, and then stops. On Linux, the receive
    // buffer holds at most 6 MB and the send buffer at most 4 MB.
    for (let before = -1; before !== readBytes;) {
      before = readBytes;
      for (let i = 0; i < 50; i++) await call('GET', '/health');
    }
    expect(readBytes).toBeLessThan(15_000_000);
    expect((await reader.messages(total)).id).toEqual(idAt(`0:${total}`));
    expect(readBytes).toBe(total * value.length);
    reader.close();
  });
});
