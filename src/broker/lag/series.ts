/** Samples are taken at the multiples of this interval on the wall clock, so that those of all brokers line up. */
export const SAMPLE_MS = 10_000;
export const SAMPLES_PER_MINUTE = 6;
export const SAMPLES_PER_HOUR = 60 * SAMPLES_PER_MINUTE;

/** The last hour of some figures, in four bytes per value. A tick is a time divided by `SAMPLE_MS`. */
export class Series<Name extends string> {
  readonly #names: readonly Name[];
  readonly #values: Float32Array;
  #firstTick = Number.POSITIVE_INFINITY;
  #lastTick = Number.NEGATIVE_INFINITY;

  constructor(names: readonly Name[]) {
    this.#names = names;
    this.#values = new Float32Array(SAMPLES_PER_HOUR * names.length);
  }

  get firstTick(): number {
    return Math.max(this.#firstTick, this.#lastTick - SAMPLES_PER_HOUR + 1);
  }

  get lastTick(): number {
    return this.#lastTick;
  }

  add(tick: number, sample: Readonly<Record<Name, number>>): void {
    const isContinued = tick > this.#lastTick && tick - this.#lastTick < SAMPLES_PER_HOUR;
    if (!isContinued) this.#firstTick = tick;
    for (let missed = Math.max(this.#lastTick + 1, this.#firstTick); missed < tick; missed++) {
      this.#values.fill(Number.NaN, this.#startOf(missed), this.#startOf(missed) + this.#names.length);
    }
    for (const [column, name] of this.#names.entries()) this.#values[this.#startOf(tick) + column] = sample[name];
    this.#lastTick = tick;
  }

  /** Returns NaN if the value is unknown. */
  get(name: Name, tick: number): number {
    if (tick < this.firstTick || tick > this.#lastTick) return Number.NaN;
    return this.#values[this.#startOf(tick) + this.#names.indexOf(name)]!;
  }

  /** The mean of the known values after one tick and up to another, or NaN if there are none. */
  mean(name: Name, afterTick: number, toTick: number): number {
    let sum = 0;
    let known = 0;
    for (let tick = afterTick + 1; tick <= toTick; tick++) {
      const value = this.get(name, tick);
      if (Number.isNaN(value)) continue;
      sum += value;
      known++;
    }
    return sum / known;
  }

  #startOf(tick: number): number {
    return (tick % SAMPLES_PER_HOUR) * this.#names.length;
  }
}

export function ticksBetween(firstTick: number, lastTick: number): number[] {
  const from = Math.max(firstTick, lastTick - SAMPLES_PER_HOUR + 1);
  return Array.from({ length: Math.max(0, lastTick - from + 1) }, (_, at) => from + at);
}
