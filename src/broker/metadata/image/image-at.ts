import type { MetadataImage } from './image.ts';

/** Captures the image at a given offset while newer records are replayed. */
export class ImageAt {
  readonly #offset: number;
  #isPassed = false;
  #image: MetadataImage | undefined;

  /** @param offset −1 to capture nothing */
  constructor(offset: number) {
    this.#offset = offset;
  }

  /**
   * Returns the image and releases it, because it may be large. Undefined if replay has not passed the offset, or if a
   * newer snapshot has replaced its records.
   */
  take(): MetadataImage | undefined {
    const image = this.#image;
    this.#image = undefined;
    return image;
  }

  /** Call before replaying the records up to `lastOffset`. `current` returns the image without them. */
  pass(lastOffset: number, current: () => MetadataImage): void {
    if (this.#offset < 0 || this.#isPassed || lastOffset <= this.#offset) return;
    this.#isPassed = true;
    const image = current();
    if (image.offset >= this.#offset) this.#image = image;
  }
}
