import { setMaxListeners } from 'node:events';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ImageListener, MetadataImage } from '../../metadata/image/image.ts';

/**
 * Notifies connections when the SCRAM credential that they authenticated with is deleted. A new password revokes
 * nothing, so that it can be rotated while applications run.
 */
export class Revocations {
  /** Keyed by `scramKey`. Only existing credentials have an entry. */
  readonly #inUse = new Map<string, AbortController>();
  #deletedByReset = new Set<string>();

  /** Returns a signal that aborts when the credential is deleted. It must exist. */
  signalOf(key: string): AbortSignal {
    return getOrInsert(this.#inUse, key, () => {
      const controller = new AbortController();
      setMaxListeners(0, controller.signal);
      return controller;
    }).signal;
  }

  /** A test broker's reset deletes all users and creates those of its init file again. Their clients stay connected. */
  beforeReset(image: MetadataImage): void {
    this.#deletedByReset = new Set(image.scramCredentials.keys());
  }

  readonly onImage: ImageListener = (image, delta) => {
    for (const key of delta.scramCredentials.keys()) {
      if (this.#deletedByReset.delete(key) || image.scramCredentials.has(key)) continue;
      this.#inUse.get(key)?.abort();
      this.#inUse.delete(key);
    }
  };
}
