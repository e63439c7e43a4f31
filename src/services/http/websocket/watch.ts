/** Rules for all WebSockets, whatever their sub-protocol. */
import type { IncomingMessage } from 'node:http';
import type { WebSocket } from 'ws';
import type { Login } from '../../../common/security/sasl-mechanism.ts';
import type { HttpContext } from '../context.ts';
import type { Admitted } from '../server/admission.ts';

/** Close codes (RFC 6455, 7.4.1, and its registry). */
const GOING_AWAY = 1001;
const POLICY_VIOLATION = 1008;
const TRY_AGAIN_LATER = 1013;
/** How many heartbeats a client may miss. */
const SILENT_BEATS = 2;
/** The maximum size of Node's reads from a connection. */
const READ_BYTES = 65_536;
/** The header of a client's ping or pong: two bytes and the mask. */
const CONTROL_HEAD_BYTES = 6;

type Connection = IncomingMessage['socket'];

export interface WatchOptions {
  readonly socket: WebSocket;
  /** The underlying connection. */
  readonly connection: Connection;
  readonly login: Login;
  readonly share: Admitted;
  readonly context: HttpContext;
}

/**
 * Counts a socket while it is open. Closes it when the server stops, when its client is dead, or when it sends more
 * than there is room for.
 */
export function watch(options: WatchOptions): void {
  const { socket, share, context } = options;
  const { open, stopping } = context;
  const goAway = (): void => socket.close(GOING_AWAY);
  share.last();
  open.webSockets++;
  stopping.addEventListener('abort', goAway, { once: true });
  if (stopping.aborted) goAway();
  // The frame was invalid or too large. `ws` has already closed the socket with the reason.
  socket.on('error', () => {});
  const stopBeating = beat(options);
  socket.once('close', () => {
    open.webSockets--;
    stopping.removeEventListener('abort', goAway);
    stopBeating();
    share.release();
  });
  countPartialFrames(options);
  readInTurns(options);
}

/**
 * Node reads up to 2 MB from a connection in one turn of the event loop, which can be 350,000 frames. The option
 * `allowSynchronousEvents` of `ws` would take a turn for each frame, and so break up the batches of producers.
 */
function readInTurns({ socket, connection, context }: WatchOptions): void {
  let bytes = 0;
  connection.on('data', (piece: Buffer) => {
    bytes += piece.length;
    if (bytes < READ_BYTES / 2) return;
    bytes = 0;
    connection.pause();
    context.scheduler.wait('long', () => {
      if (!socket.isPaused) connection.resume();
    });
  });
}

/**
 * Sends pings and closes the connection after two heartbeats without a sign of life: nothing was received, and no
 * waiting data was sent. This is needed because `ws` disables Node's idle time-out, and TCP notices a vanished client
 * only after a quarter of an hour. Also closes sockets whose login is no longer valid. Returns a function that stops
 * it.
 */
function beat({ socket, connection, login, context }: WatchOptions): () => void {
  const { clock, config } = context;
  let silentBeats = 0;
  let before = progress(connection);
  const next = (): void => {
    timer = clock.after(config.httpStreamHeartbeatMs, next);
    const now = progress(connection);
    // If nothing is read and nothing waits to be sent, the broker is the slow side.
    const isOurs = socket.isPaused && now.waitingBytes === 0;
    const isAlive = now.readBytes > before.readBytes || (before.waitingBytes > 0 && now.takenBytes > before.takenBytes);
    silentBeats = isOurs || isAlive ? 0 : silentBeats + 1;
    before = now;
    if (silentBeats >= SILENT_BEATS) socket.terminate();
    else if (!login.holds()) socket.close(POLICY_VIOLATION, 'SASL_AUTHENTICATION_FAILED');
    else socket.ping();
  };
  let timer = clock.after(config.httpStreamHeartbeatMs, next);
  return () => timer.cancel();
}

function progress({ bytesRead, bytesWritten, writableLength }: Connection) {
  return { readBytes: bytesRead, takenBytes: bytesWritten - writableLength, waitingBytes: writableLength };
}

/** Counts the bytes of an incomplete frame, if they exceed a single read. */
function countPartialFrames({ socket, connection, share }: WatchOptions): void {
  let bytes = 0;
  let counted = 0;
  // Runs before `ws`, which then reports the frames that the piece completes.
  connection.prependListener('data', (piece: Buffer) => {
    bytes += piece.length;
    const more = bytes - READ_BYTES - counted;
    if (more <= 0) return;
    if (share.grow(more)) counted += more;
    else {
      socket.close(TRY_AGAIN_LATER, 'BROKER_NOT_AVAILABLE');
      // Stop reading this frame.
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
  // Control frames may arrive between the parts of a message.
  for (const control of ['ping', 'pong'] as const) {
    socket.on(control, (payload: Buffer) => whole(CONTROL_HEAD_BYTES + payload.length));
  }
}
