import type { Connection, FrameHandler, ResponseSlot } from '../../common/net/connection.ts';

/** Handles a request before the node is ready, or returns undefined if the request has to wait. */
export type EarlyHandler = (...request: Parameters<FrameHandler>) => ReturnType<FrameHandler> | undefined;

/** Dispatches requests in order, deferring them until the node is ready. */
export class DeferredDispatcher {
  /** Handles certain requests before the node is ready. */
  early: EarlyHandler | undefined;
  readonly #ready = Promise.withResolvers<void>();
  #dispatch: FrameHandler | undefined;

  dispatch(frame: Buffer, connection: Connection, slot: ResponseSlot): ReturnType<FrameHandler> {
    if (this.#dispatch !== undefined) return this.#dispatch(frame, connection, slot);
    const response = this.early?.(frame, connection, slot);
    if (response !== undefined) return response;
    return this.#ready.promise.then(() => this.#dispatch!(frame, connection, slot));
  }

  get isReady(): boolean {
    return this.#dispatch !== undefined;
  }

  start(dispatch: FrameHandler): void {
    this.#dispatch = dispatch;
    this.#ready.resolve();
  }
}
