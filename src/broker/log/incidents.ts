import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Clock } from '../../common/platform/clock.ts';

const REPORTED_MS = 24 * 60 * 60_000;
const MAX_PER_ADVICE = 10;

interface Incident extends Finding {
  readonly atMs: number;
}

/** Recent events that need no repair, but that an operator should know of. Each is a warning for a day, or until a restart. */
export class Incidents {
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** Keyed by advice, so that many incidents of one kind do not displace another kind. Oldest first. */
  readonly #byAdvice = new Map<string, Incident[]>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /**
   * Returns false if the incident was already listed.
   * @param advice a constant for each kind of incident
   */
  add(text: string, advice: string, topic: string): boolean {
    const earlier = getOrInsert(this.#byAdvice, advice, () => []);
    const others = earlier.filter((each) => each.text !== text);
    const incident: Incident = { status: 'warning', text, advice, topics: [topic], atMs: this.#clock.monotonic() };
    this.#byAdvice.set(advice, [...others, incident].slice(-MAX_PER_ADVICE));
    return others.length === earlier.length;
  }

  findings(): Finding[] {
    const sinceMs = this.#clock.monotonic() - REPORTED_MS;
    return [...this.#byAdvice.values()].flat().flatMap(({ atMs, ...finding }) => (atMs > sinceMs ? [finding] : []));
  }
}
