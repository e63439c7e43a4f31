import type { MetadataImage } from './image.ts';

/** Keeps the image of an offset while newer records are replayed. */
export class ImageAt {
  readonly #offset: number;
  #isPassed = false;
  #image: MetadataImage | undefined;

  /** @param offset −1 for none */
  constructor(offset: number) {
    this.#offset = offset;
  }

  /**
   * Returns the image and forgets it, because it may be large. Undefined before the offset was passed, and if a newer snapshot
   * took the place of its records.
   */
  take(): MetadataImage | undefined {
    const image = this.#image;
    this.#image = undefined;
    return image;
  }

  /** To be called before the records up to `lastOffset` are replayed. `current` returns the image without them. */
  pass(lastOffset: number, current: () => MetadataImage): void {
    if (this.#offset < 0 || this.#isPassed || lastOffset <= this.#offset) return;
    this.#isPassed = true;
    const image = current();
    if (image.offset >= this.#offset) this.#image = image;
  }
}
