/**
 * Limits the searches by timestamp that each client runs at once. A request of a few bytes makes a search read a batch
 * and keep it until a worker thread is free, so a search waits for its turn before it reads anything.
 */
import { setMaxListeners } from 'node:events';
import { Lines } from '../../common/async/lines.ts';
import type { Requester } from '../../common/platform/workers/executor.ts';
import { SHARED_THREAD_BYTES } from '../../common/records/decompression.ts';
import type { ReserveBatch } from './fetch-data.ts';

/** Where a search reads. Each tier has its own turns, so that slow remote storage does not delay local searches. */
export type Tier = 'local' | 'remote';

/** The number of concurrent searches per client. Remote ones spend most of their time waiting for the network. */
export const MAX_SEARCHES = { local: 4, remote: 16 } as const;

export interface Searcher extends Requester {
  /**
   * Runs `search` in the client's turn. Rejects with the signal's reason if it is aborted first. If the search reserves
   * a large batch, it is interrupted, and starts again once no other search of its tier holds one.
   */
  inTurn<T>(tier: Tier, search: (reserveBatch?: ReserveBatch) => Promise<T>): Promise<T>;
}

class LargeBatch extends Error {}

function refuseLarge(bytes: number): void {
  if (bytes > SHARED_THREAD_BYTES) throw new LargeBatch();
}

export class TimeSearches {
  readonly #lines = { local: new Lines(MAX_SEARCHES.local), remote: new Lines(MAX_SEARCHES.remote) };
  /** Keyed by tier, and shared by all clients. */
  readonly #large = new Lines();

  /** A request must start only a few searches at once, to limit its memory and let the client's other requests in. */
  searcher({ client, signal }: Requester): Searcher {
    setMaxListeners(0, signal);
    return {
      client,
      signal,
      inTurn: (tier, search) =>
        this.#lines[tier].run(client, signal, () =>
          search(refuseLarge).catch((failure: unknown) => {
            if (failure instanceof LargeBatch) return this.#large.run(tier, signal, search);
            throw failure;
          }),
        ),
    };
  }
}
