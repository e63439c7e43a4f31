/** Manages the lifecycle of all WebSocket connections and enforces their limits, regardless of subprotocol. */

import type { IncomingMessage } from 'node:http';
import type { FastifyRequest } from 'fastify';
import type { WebSocket } from 'ws';
import type { Login } from '../../../common/security/sasl-mechanism.ts';
import type { HttpContext } from '../context.ts';
import type { Reservation } from '../server/admission.ts';

/** Close codes (RFC 6455, 7.4.1, and its registry). */
const GOING_AWAY = 1001;
const POLICY_VIOLATION = 1008;
const TRY_AGAIN_LATER = 1013;
/** The number of consecutive heartbeats that a client may miss before it is disconnected. */
const MAX_MISSED_HEARTBEATS = 2;
/** The maximum size of one socket read in Node. */
const READ_BYTES = 65_536;
/** The header size of a client's ping or pong frame, including the mask. */
const CONTROL_HEAD_BYTES = 6;

type Connection = IncomingMessage['socket'];

interface WatchOptions {
  readonly socket: WebSocket;
  readonly connection: Connection;
  readonly login: Login;
  readonly share: Reservation;
  readonly context: HttpContext;
}

/**
 * Tracks an open socket in the metrics. Closes it when the server stops, the client becomes unresponsive, or its frames
 * exceed the memory limit.
 */
export function watch(socket: WebSocket, request: FastifyRequest, context: HttpContext): void {
  const share = context.admitted(request);
  const login = context.loginOf(request);
  const options = { socket, connection: request.socket, login, share, context };
  const { open, stopping } = context;
  const onRevoked = (): void => logOut(socket);
  login.revoked?.addEventListener('abort', onRevoked, { once: true });
  const goAway = (): void => socket.close(GOING_AWAY);
  share.last();
  open.webSockets++;
  stopping.addEventListener('abort', goAway, { once: true });
  if (stopping.aborted) goAway();
  // Ignore errors: `ws` has already closed the socket because of an invalid or oversized frame.
  socket.on('error', () => {});
  const stopBeating = beat(options);
  socket.once('close', () => {
    open.webSockets--;
    stopping.removeEventListener('abort', goAway);
    login.revoked?.removeEventListener('abort', onRevoked);
    stopBeating();
    share.release();
  });
  countPartialFrames(options);
  yieldBetweenReads(options);
}

/**
 * Yields to the event loop between socket reads. Otherwise Node would read up to 2 MB from a connection in one event loop iteration,
 * which can be 350,000 frames. The `allowSynchronousEvents` option of `ws` is not used, because yielding after every
 * frame would prevent records from being batched.
 */
function yieldBetweenReads({ socket, connection, context }: WatchOptions): void {
  let bytes = 0;
  connection.on('data', (piece: Buffer) => {
    bytes += piece.length;
    if (bytes < READ_BYTES / 2) return;
    bytes = 0;
    connection.pause();
    context.timeBudget.wait('long', () => {
      if (!socket.isPaused) connection.resume();
    });
  });
}

/**
 * Sends pings, and closes the connection if nothing was received and no buffered output was sent for two heartbeat
 * intervals. This is needed because `ws` disables Node's idle timeout, and TCP takes 15 minutes to detect a dead peer.
 * Also closes sockets whose login is no longer valid. Returns a function that stops the heartbeat.
 */
function beat({ socket, connection, login, context }: WatchOptions): () => void {
  const { clock, config } = context;
  let silentBeats = 0;
  let before = progress(connection);
  const next = (): void => {
    timer = clock.after(config.httpStreamHeartbeatMs, next);
    const now = progress(connection);
    // If the broker itself paused the socket and has nothing to send, the silence is not the client's fault and does
    // not count as a missed heartbeat.
    const isOurs = socket.isPaused && now.waitingBytes === 0;
    const isAlive = now.readBytes > before.readBytes || (before.waitingBytes > 0 && now.takenBytes > before.takenBytes);
    silentBeats = isOurs || isAlive ? 0 : silentBeats + 1;
    before = now;
    if (silentBeats >= MAX_MISSED_HEARTBEATS) socket.terminate();
    else if (!login.holds()) logOut(socket);
    else socket.ping();
  };
  let timer = clock.after(config.httpStreamHeartbeatMs, next);
  return () => timer.cancel();
}

function logOut(socket: WebSocket): void {
  socket.close(POLICY_VIOLATION, 'SASL_AUTHENTICATION_FAILED');
}

function progress({ bytesRead, bytesWritten, writableLength }: Connection) {
  return { readBytes: bytesRead, takenBytes: bytesWritten - writableLength, waitingBytes: writableLength };
}

/** Reserves memory for an incomplete frame once it is larger than a single socket read. */
function countPartialFrames({ socket, connection, share }: WatchOptions): void {
  let bytes = 0;
  let counted = 0;
  // This listener runs before the one installed by `ws`, so the chunk is counted before `ws` emits any frames that it
  // completes.
  connection.prependListener('data', (piece: Buffer) => {
    bytes += piece.length;
    const more = bytes - READ_BYTES - counted;
    if (more <= 0) return;
    if (share.grow(more)) counted += more;
    else {
      socket.close(TRY_AGAIN_LATER, 'BROKER_NOT_AVAILABLE');
      // Pause the socket so that the rest of the frame is not read into memory.
      socket.pause();
    }
  });
  const whole = (frameBytes: number): void => {
    bytes = Math.max(0, bytes - frameBytes);
    const less = Math.min(counted, counted + READ_BYTES - bytes);
    if (less <= 0) return;
    share.shrink(less);
    counted -= less;
  };
  socket.on('message', () => whole(bytes));
  // Control frames may arrive between the fragments of a message.
  for (const control of ['ping', 'pong'] as const) {
    socket.on(control, (payload: Buffer) => whole(CONTROL_HEAD_BYTES + payload.length));
  }
}
