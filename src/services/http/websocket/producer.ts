import type { FastifyRequest } from 'fastify';
import type { WebSocket } from 'ws';
import type { ProduceOutcome } from '../../../client/produce/delivery.ts';
import { mapInSlices } from '../../records/json/sliced-json.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory } from '../messages/message-memory.ts';
import { produceEach } from '../produce/produce-each.ts';
import { endWith, type ProducerFrame, readProducerFrame, resultFrame, send } from './frames.ts';

/** Backpressure: the socket is paused once this many frames are awaiting a response. */
const MAX_WAITING = 1000;
/** The memory that a response takes in addition to its text, until it has been sent. */
const UNSENT_FRAME_BYTES = 512;

/**
 * Produces one record per frame and responds in order. Records that arrive during a write are batched into the next
 * write.
 */
export function serveProducer(socket: WebSocket, topic: string, request: FastifyRequest, context: HttpContext): void {
  const { config, timeBudget } = context;
  const connection = request.socket;
  const client = context.clientOf(request);
  /** Covers the frames that are awaiting a response. A record is rejected if no memory can be reserved for it. */
  const share = context.admitted(request);
  /** Frames are queued here and parsed later in time slices, because a single socket read can contain 10,000 frames. */
  let waiting: (() => ProducerFrame)[] = [];
  let waitingBytes = 0;
  let isWriting = false;
  socket.on('message', (data: Buffer, isBinary) => {
    if (socket.readyState !== socket.OPEN) return;
    if (share.grow(data.length)) {
      waiting.push(() => readProducerFrame(data, isBinary));
      waitingBytes += data.length;
    } else {
      const { id } = readProducerFrame(data, isBinary);
      waiting.push(() => ({ id, message: new NoMemory() }));
    }
    if (waiting.length >= MAX_WAITING || waitingBytes >= config.httpRequestMaxBytes) socket.pause();
    if (!isWriting) share.keepFor(writeAll().catch((failure: unknown) => endWith(socket, failure)));
  });

  async function writeAll(): Promise<void> {
    isWriting = true;
    while (waiting.length > 0 && socket.readyState === socket.OPEN) {
      const unparsed = waiting;
      const takenBytes = waitingBytes;
      waiting = [];
      waitingBytes = 0;
      const taken = await mapInSlices(unparsed, (parse) => parse(), timeBudget);
      const records = taken.map(({ message }) => message);
      const sent: Promise<void>[] = [];
      const respond = (result: ProduceOutcome | Error, at: number): void => {
        sent.push(send(socket, resultFrame(taken[at]!.id, result)));
      };
      const results = await produceEach(client, topic, records);
      // Corking lets many responses take one system call.
      connection.cork();
      await mapInSlices(results, respond, timeBudget).finally(() => connection.uncork());
      const unsentBytes = socket.bufferedAmount === 0 ? 0 : socket.bufferedAmount + sent.length * UNSENT_FRAME_BYTES;
      if (!share.sending(unsentBytes)) socket.terminate();
      // Backpressure: resume reading only after the responses have been sent.
      await Promise.all(sent);
      share.sending(0);
      share.shrink(takenBytes);
      if (socket.isPaused) socket.resume();
    }
    isWriting = false;
  }
}
