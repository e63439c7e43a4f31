/** The states of a client's connection and of its reading, and the valid transitions. */

export type ConnectionState =
  /** Requests are read and answered. */
  | 'open'
  /** The listener stops. Requests that have arrived are answered, then the connection closes. */
  | 'draining'
  /** The client has ended its side. Its requests are answered, then the connection closes. */
  | 'half-closed'
  /** No request starts. The last answers are being sent. */
  | 'closing'
  /** The socket is gone. */
  | 'closed';

export const connectionTransitions: Readonly<Record<ConnectionState, readonly ConnectionState[]>> = {
  open: ['draining', 'half-closed', 'closing', 'closed'],
  draining: ['half-closed', 'closing', 'closed'],
  'half-closed': ['closing', 'closed'],
  closing: ['closed'],
  closed: [],
};

export type ReadingState =
  /** All requests that have arrived were started, and the socket is read. */
  | 'reading'
  /** No request may start until one is answered, the client takes answers, or a quota's pause ends. */
  | 'blocked'
  /** Requests wait for the connection's next share of the event loop. */
  | 'yielding'
  /** All requests that have arrived were started. Others use up the memory for requests. */
  | 'out-of-memory'
  /** The connection closes. Data that arrives is discarded. */
  | 'stopped';

export const readingTransitions: Readonly<Record<ReadingState, readonly ReadingState[]>> = {
  reading: ['blocked', 'yielding', 'out-of-memory', 'stopped'],
  blocked: ['reading', 'yielding', 'out-of-memory', 'stopped'],
  // Nothing but the next share ends it, so a connection never waits for two shares.
  yielding: ['blocked', 'stopped'],
  'out-of-memory': ['reading', 'blocked', 'stopped'],
  stopped: [],
};

export function assertConnectionTransition(from: ConnectionState, to: ConnectionState): void {
  if (!connectionTransitions[from].includes(to)) throw new Error(`a connection that is ${from} cannot become ${to}`);
}

export function assertReadingTransition(from: ReadingState, to: ReadingState): void {
  if (!readingTransitions[from].includes(to)) throw new Error(`reading that is ${from} cannot become ${to}`);
}
