import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { FileRegion } from '../../../protocol/wire/message-part.ts';
import { ResponseWriter } from '../../../src/broker/network/response-writer.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import type { FrameHandler, ListenerConfig } from '../../../src/common/net/connection.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import type { File } from '../../../src/common/platform/files/file-system.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { authority } from '../../support/certificates.ts';
import { isWindows } from '../../support/platform.ts';
import { framed, networks, plaintext, startServer, TestClient } from './support.ts';

const FILE_BYTES = 24 * 1024 ** 2;
/** The test file's contents. Every 4 KiB block is unique. */
const contents = Buffer.alloc(FILE_BYTES);
for (let at = 0; at < FILE_BYTES; at += 4) contents.writeUInt32LE(Math.imul(at, 2654435761) >>> 0, at);

async function openFile(): Promise<File> {
  const fs = new NodeFileSystem();
  const folder = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await fs.writeFile(join(folder, 'records'), contents);
  const file = await fs.open(join(folder, 'records'));
  onTestFinished(() => file.close());
  return file;
}

interface Sent {
  /** The number of bytes that were sent with zero-copy transfer. */
  bytes: number;
}

function regionOf(file: File, position: number, length: number, sent: Sent = { bytes: 0 }): FileRegion {
  return {
    length,
    fill(piece, at) {
      if (file.readNow(piece, position + at) === piece.length) return undefined;
      return file.read(piece, 0, piece.length, position + at).then(() => {});
    },
    sendTo(socket, at, bytes) {
      const count = file.sendNow(socket, position + at, bytes);
      sent.bytes += count;
      return count;
    },
  };
}

/**
 * Creates a handler that responds to the request `<position> <length>` with that region of the file, placed between two
 * in-memory buffers.
 */
function serving(file: File, sent?: Sent): FrameHandler {
  return (frame) => {
    const [position, length] = frame.toString().split(' ').map(Number);
    return [Buffer.from('<'), regionOf(file, position!, length!, sent), Buffer.from('>')];
  };
}

function expected(position: number, length: number): Buffer {
  return Buffer.concat([Buffer.from('<'), contents.subarray(position, position + length), Buffer.from('>')]);
}

/** Opens a raw socket pair, without Samsa's server. */
async function connection(): Promise<{ client: TestClient; socket: Socket }> {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const accepted = once(server, 'connection');
  const client = await TestClient.connect((server.address() as AddressInfo).port);
  const [socket] = (await accepted) as [Socket];
  return { client, socket };
}

/** A buffer pool that tracks which buffers are in use. */
function watchedBuffers() {
  const buffers = new BufferPool();
  const { take, release } = buffers;
  const taken = new Set<Buffer>();
  buffers.take = (bytes) => {
    const buffer = take.call(buffers, bytes);
    taken.add(buffer);
    return buffer;
  };
  buffers.release = (buffer) => {
    taken.delete(buffer);
    release.call(buffers, buffer);
  };
  return { buffers, taken };
}

describe('responses sent from files', () => {
  test.each(networks)('reach slow clients intact and in order (Node $node)', async (node) => {
    const sent = { bytes: 0 };
    const file = await openFile();
    const served = serving(file, sent);
    const { port } = await startServer(
      (frame, ...rest) => (frame.toString() === 'ping' ? [Buffer.from('pong')] : served(frame, ...rest)),
      { network: node.network },
    );
    const client = await TestClient.connect(port);
    const random = seededRandom(11);
    for (let round = 0; round < 4; round++) {
      const asked = Array.from({ length: 6 }, () => {
        const length = 1 + Math.floor(random.float() * random.float() * 12e6);
        return [Math.floor(random.float() * (FILE_BYTES - length)), length] as const;
      });
      client.socket.pause();
      await client.sent(Buffer.concat(asked.flatMap(([at, length]) => [framed(`${at} ${length}`), framed('ping')])));
      client.socket.resume();
      for (const [position, length] of asked) {
        expect((await client.frame()).equals(expected(position, length))).toBe(true);
        expect(await client.text()).toBe('pong');
      }
    }
    // Zero-copy transfer requires both Linux and Node's internals. Even then, the first reads do not use it, because
    // they only probe the file system.
    if (!node.hasInternals) expect(sent.bytes).toBe(0);
    else if (process.platform === 'linux') expect(sent.bytes).toBeGreaterThan(10e6);
  });

  test('are read into memory on TLS connections', { tags: 'long' }, async () => {
    const { cert, key } = authority().issue({ CN: 'broker' });
    const tls = { cert, key, minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', clientAuth: 'none' } as const;
    const ssl: ListenerConfig = { ...plaintext, name: 'SSL', securityProtocol: 'SSL', tls };
    const sent = { bytes: 0 };
    const { port } = await startServer(serving(await openFile(), sent), { listeners: [ssl] });
    const socket = connect({ host: '127.0.0.1', port, ca: cert, rejectUnauthorized: false });
    onTestFinished(() => void socket.destroy());
    await once(socket, 'secureConnect');
    const response = expected(5, 9e6);
    for (let round = 0; round < 3; round++) {
      socket.write(framed('5 9000000'));
      const received: Buffer[] = [];
      for (let left = 4 + response.length; left > 0;) {
        const [bytes] = (await once(socket, 'data')) as [Buffer];
        received.push(bytes);
        left -= bytes.length;
      }
      expect(Buffer.concat(received).subarray(4).equals(response)).toBe(true);
    }
    expect(sent.bytes).toBe(0);
  });

  test('close only their own connection if the file cannot be read', async () => {
    const file = await openFile();
    const broken: FileRegion = {
      length: 5e6,
      fill: async () => {
        throw new Error('the disk is gone');
      },
      sendTo: (socket, at, bytes) => (at === 0 ? file.sendNow(socket, 0, Math.min(bytes, 1e6)) : 0),
    };
    const { port, warnings } = await startServer((frame) => [Buffer.from(frame), broken]);
    const one = await TestClient.connect(port);
    const other = await TestClient.connect(port);
    one.send(framed('records'));
    await expect(one.frame()).rejects.toThrow('the connection is closed');
    expect(warnings()).toEqual(['closing connection: failed to read the log file while sending the response']);
    expect(other.socket.destroyed).toBe(false);
  });

  test('call onSent and release their memory if the client disconnects', async () => {
    const { buffers, taken } = watchedBuffers();
    const region = regionOf(await openFile(), 0, 20e6);
    const gone: string[] = [];
    const { port } = await startServer(
      (frame, _connection, slot) => {
        slot.onSent(() => gone.push(frame.toString()));
        return [region];
      },
      { buffers },
    );
    const client = await TestClient.connect(port);
    client.socket.pause();
    client.send(framed('records'));
    while (taken.size === 0) await new Promise(setImmediate);
    expect(gone).toEqual([]);
    client.socket.destroy();
    // No buffer is in use between two chunks, so an empty `taken` does not prove that the response has ended. Wait for
    // onSent as well.
    while (gone.length === 0 || taken.size > 0) await new Promise(setImmediate);
    expect(gone).toEqual(['records']);
  });

  test('keep their buffers until in-flight reads finish, even after the server stops', async () => {
    const { buffers, taken } = watchedBuffers();
    let read = (): void => {};
    const slow: FileRegion = {
      length: 8e6,
      fill: () => new Promise((resolve) => (read = resolve)),
      sendTo: () => 0,
    };
    const { port, server } = await startServer(() => [slow], { buffers });
    const client = await TestClient.connect(port);
    client.send(framed('records'));
    while (taken.size === 0) await new Promise(setImmediate);
    await server.stop(0);
    expect(taken.size).toBe(1);
    read();
    await new Promise(setImmediate);
    expect(taken.size).toBe(0);
  });

  test('are limited to 1 MB per connection and 2 MB in total per event loop iteration', async ({ skip }) => {
    skip(isWindows, 'a socket has no descriptor to send a file to');
    const { client, socket } = await connection();
    onTestFinished(() => void client.socket.destroy());
    const timeBudget = new TimeBudget(new SystemClock());
    const KB = 1024;
    const sentKb = Array.from({ length: 5 }, () => 0);
    for (const index of sentKb.keys()) {
      // Simulates a client that consumes everything immediately.
      const sendTo: FileRegion['sendTo'] = (_socket, _at, bytes) => {
        sentKb[index]! += bytes / KB;
        return bytes;
      };
      const region: FileRegion = { length: 2048 * KB, fill: () => undefined, sendTo };
      new ResponseWriter(socket, new BufferPool(), timeBudget, { drained: vi.fn(), broke: vi.fn() }).write([region]);
    }
    for (const expected of [
      [1024, 1024, 0, 0, 0],
      [1024, 1024, 1024, 1024, 0],
      [2048, 1024, 1024, 1024, 1024],
      [2048, 2048, 2048, 1024, 1024],
      [2048, 2048, 2048, 2048, 2048],
    ]) {
      await new Promise(setImmediate);
      expect(sentKb).toEqual(expected);
    }
  });

  test('do not block other work while their large in-memory parts are being written, and stay in order', async () => {
    const { client, socket } = await connection();
    const written = vi.spyOn(socket, 'write');
    const listener = { drained: vi.fn(), broke: vi.fn() };
    const writer = new ResponseWriter(socket, new BufferPool(), new TimeBudget(new SystemClock()), listener);
    const large = contents.subarray(0, 4e6);
    const frame = framed(large);
    const sent = vi.fn();
    writer.write([frame.subarray(0, 4), frame.subarray(4)], sent);
    writer.write([framed(Buffer.from('small'))]);
    await new Promise(setImmediate);
    expect(written.mock.calls.reduce((sum, [bytes]) => sum + bytes.length, 0)).toBeLessThan(300_000);
    expect(sent).not.toHaveBeenCalled();
    expect((await client.frame()).equals(large)).toBe(true);
    expect(String(await client.frame())).toBe('small');
    expect(sent).toHaveBeenCalledOnce();
    socket.destroy();
  });

  test('are not sent twice if they are queued right after the last chunk of the previous response', async () => {
    const { client, socket } = await connection();
    const listener = { drained: vi.fn(), broke: vi.fn() };
    const writer = new ResponseWriter(socket, new BufferPool(), new TimeBudget(new SystemClock()), listener);
    const first = contents.subarray(0, 300_000);
    const second = contents.subarray(1e6, 2e6);
    writer.write([framed(first)], () => queueMicrotask(() => writer.write([framed(second)])));
    expect((await client.frame()).equals(first)).toBe(true);
    expect((await client.frame()).equals(second)).toBe(true);
    socket.destroy();
  });

  test('are not retried in a loop on a socket that is destroyed but not yet closed', async () => {
    const { client, socket } = await connection();
    client.socket.pause();
    // Node buffers whatever the client does not read.
    while (socket.writableLength === 0) socket.write(Buffer.alloc(1e6));
    socket.on('error', () => {});
    const written = vi.spyOn(socket, 'write').mockImplementation((_bytes, ...rest) => {
      const whenWritten = rest.at(-1);
      if (written.mock.calls.length < 100 && typeof whenWritten === 'function') process.nextTick(whenWritten);
      return false;
    });
    const listener = { drained: vi.fn(), broke: vi.fn() };
    const writer = new ResponseWriter(socket, new BufferPool(), new TimeBudget(new SystemClock()), listener);
    const region: FileRegion = { length: 1e6, fill: () => undefined, sendTo: () => 0 };
    const gone = vi.fn();
    socket.destroy();
    writer.write([region], gone);
    await once(socket, 'close');
    expect(written).not.toHaveBeenCalled();
    writer.close();
    expect(gone).toHaveBeenCalledOnce();
  });

  test('are sent in full when the server stops or the client half-closes', async () => {
    const served = serving(await openFile());
    let requests = 0;
    const { port, server } = await startServer((...request) => {
      requests++;
      return served(...request);
    });
    const one = await TestClient.connect(port);
    const other = await TestClient.connect(port);
    for (const client of [one, other]) client.socket.pause();
    one.socket.end(framed('0 20000000'));
    await other.sent(framed('1000 20000000'));
    while (requests < 2) await new Promise(setImmediate);
    const stopped = server.stop(10_000);
    for (const client of [one, other]) client.socket.resume();
    expect((await one.frame()).equals(expected(0, 20e6))).toBe(true);
    expect((await other.frame()).equals(expected(1000, 20e6))).toBe(true);
    await Promise.all([one.closed, other.closed, stopped]);
  });
});
