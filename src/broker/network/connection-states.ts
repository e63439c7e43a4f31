/** Defines a client connection's lifecycle states and read states, and the valid transitions between them. */

export type ConnectionState =
  /** Requests are read and processed. */
  | 'open'
  /** The listener is stopping. Requests already received are completed, then the connection closes. */
  | 'draining'
  /** The client has closed its side. Its requests are completed, then the connection closes. */
  | 'half-closed'
  /** No new requests are started, and the remaining responses are being sent. */
  | 'closing'
  | 'closed';

export const connectionTransitions: Readonly<Record<ConnectionState, readonly ConnectionState[]>> = {
  open: ['draining', 'half-closed', 'closing', 'closed'],
  draining: ['half-closed', 'closing', 'closed'],
  'half-closed': ['closing', 'closed'],
  closing: ['closed'],
  closed: [],
};

export type ReadingState =
  /** All received requests have been dispatched, and the connection is reading from its socket. */
  | 'reading'
  /**
   * Reading is paused. No new request can be dispatched until an in-flight request completes, the client reads its
   * pending responses, throttling ends, or the next event loop iteration begins.
   */
  | 'blocked'
  /** Requests are waiting for the connection's next time slice on the event loop. */
  | 'yielding'
  /** All received requests have been dispatched, but reading is paused because request memory is exhausted. */
  | 'out-of-memory'
  /** The connection is closing. Incoming data is discarded. */
  | 'stopped';

export const readingTransitions: Readonly<Record<ReadingState, readonly ReadingState[]>> = {
  reading: ['blocked', 'yielding', 'out-of-memory', 'stopped'],
  blocked: ['reading', 'yielding', 'out-of-memory', 'stopped'],
  // A yielding connection resumes only in its next time slice, so it is never scheduled twice.
  yielding: ['blocked', 'stopped'],
  'out-of-memory': ['reading', 'blocked', 'stopped'],
  stopped: [],
};

export function assertConnectionTransition(from: ConnectionState, to: ConnectionState): void {
  if (!connectionTransitions[from].includes(to)) {
    throw new Error(`invalid connection state transition from ${from} to ${to}`);
  }
}

export function assertReadingTransition(from: ReadingState, to: ReadingState): void {
  if (!readingTransitions[from].includes(to)) throw new Error(`invalid read state transition from ${from} to ${to}`);
}
