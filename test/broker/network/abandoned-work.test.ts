/** Tests that work whose caller has gone does not keep memory that is no longer charged to anyone. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FrameSplitter } from '../../../protocol/wire/frame-splitter.ts';
import { isCollected } from '../../support/garbage.ts';
import { framed, startServer } from './support.ts';

/** Connects, and sends a request that runs until the test ends. Later requests get a response of 1 MB. */
async function behindRunningRequest() {
  const responses: WeakRef<object>[] = [];
  let finish = (): void => {};
  let isClosed = false;
  const { port } = await startServer((frame, connection) => {
    if (frame.toString() === 'running') {
      connection.onClose(() => {
        isClosed = true;
      });
      return new Promise((resolve) => {
        finish = () => resolve(null);
      });
    }
    const response = Buffer.alloc(1_000_000);
    responses.push(new WeakRef(response));
    return [response];
  });
  onTestFinished(() => finish());
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.write(framed('running'));
  const reset = async (): Promise<void> => {
    socket.resetAndDestroy();
    await expect.poll(() => isClosed).toBe(true);
  };
  return { socket, responses, reset };
}

test('a running request does not keep the later responses of its closed connection', async () => {
  const { socket, responses, reset } = await behindRunningRequest();
  socket.write(framed('later'));
  await expect.poll(() => responses.length > 0).toBe(true);
  await reset();
  expect(await isCollected(responses[0]!)).toBe(true);
});

test('a running request does not keep the incomplete request of its closed connection', async () => {
  const buffers = vi.spyOn(FrameSplitter.prototype, 'writableBuffer');
  onTestFinished(() => buffers.mockRestore());
  const { socket, reset } = await behindRunningRequest();
  socket.write(framed(Buffer.alloc(900_000)).subarray(0, 800_000));
  await expect
    .poll(() => (buffers.mock.contexts.at(-1) as FrameSplitter | undefined)?.bufferedBytes === 800_000)
    .toBe(true);
  const nextRead: Buffer = buffers.mock.results.at(-1)!.value;
  await reset();
  expect(nextRead.buffer.byteLength).toBe(0);
});

test('a request that holds back the next one is discarded when its connection is reset', async () => {
  const events: string[] = [];
  let finish = (): void => {};
  const { port } = await startServer((_frame, _connection, slot) => {
    events.push('started');
    slot.holdNext();
    return new Promise((resolve) => {
      finish = () => resolve(null);
      slot.onDiscarded(() => events.push('discarded'));
    });
  });
  onTestFinished(() => finish());
  const socket = connect(port, '127.0.0.1');
  socket.write(framed('large'));
  await expect.poll(() => events.length > 0).toBe(true);
  socket.resetAndDestroy();
  await expect.poll(() => events.includes('discarded')).toBe(true);
});
