import type { Connection, ResponseSlot, SecurityProtocol } from '../../common/net/connection.ts';
import { queueMicrotask } from '../../common/platform/microtasks.ts';

/** The identity of an in-process client, as seen by handlers, ACLs and logs. */
export interface LocalClientIdentity {
  /** The listener whose rules apply to the client. */
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  /** The client's IP address. For requests made through the HTTP API, this is the address of the HTTP client. */
  readonly clientHost: string;
  readonly clientPort: number;
}

/** Stands in for the socket connection of an in-process client. */
export class LocalConnection implements Connection {
  readonly id: string;
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  readonly isPrivileged = false;
  readonly clientHost: string;
  readonly clientPort: number;
  readonly localHost: string;
  readonly localPort = 0;
  readonly #onClose = new Set<() => void>();
  #closedBecause: string | undefined;

  constructor({ listenerName, securityProtocol, clientHost, clientPort }: LocalClientIdentity) {
    this.listenerName = listenerName;
    this.securityProtocol = securityProtocol;
    this.clientHost = clientHost;
    this.clientPort = clientPort;
    this.localHost = clientHost;
    this.id = `local-${clientHost}:${clientPort}`;
  }

  get isClosed(): boolean {
    return this.#closedBecause !== undefined;
  }

  get closedBecause(): string | undefined {
    return this.#closedBecause;
  }

  onClose(callback: () => void): () => void {
    if (this.isClosed) queueMicrotask(callback);
    else this.#onClose.add(callback);
    return () => void this.#onClose.delete(callback);
  }

  /** Local clients do not need to authenticate. */
  admit(): void {}

  close(reason: string): void {
    if (this.isClosed) return;
    this.#closedBecause = reason;
    const callbacks = [...this.#onClose];
    this.#onClose.clear();
    for (const callback of callbacks) callback();
  }
}

/**
 * A local request's position in the order of responses. Because there is no socket, a local request never has to wait
 * for earlier responses to be sent. The broker's limit on fetch memory still applies.
 */
export class LocalSlot implements ResponseSlot {
  readonly acceptsFileRegions = false;
  readonly #connection: LocalConnection;
  #onSent: (() => void)[] = [];
  #isGone = false;

  constructor(connection: LocalConnection) {
    this.#connection = connection;
  }

  whenNext(): boolean {
    return !this.#connection.isClosed;
  }

  holdNext(): void {}

  pause(): void {}

  onSent(callback: () => void): void {
    if (this.#isGone) callback();
    else this.#onSent.push(callback);
  }

  onDiscarded(callback: () => void): void {
    this.onSent(this.#connection.onClose(callback));
  }

  /** Called when the response has been consumed or is no longer needed. */
  gone(): void {
    this.#isGone = true;
    const callbacks = this.#onSent;
    this.#onSent = [];
    for (const callback of callbacks) callback();
  }
}
