/**
 * Aligns the brokers' metric histories on a common time axis, because brokers do not take their samples at the same
 * moments.
 */
import type { History } from '../api/cluster.ts';

export type Figure = Exclude<keyof History, 'intervalMs' | 'seconds'>;

export const HOUR_S = 3600;
/** How many sampling intervals a sample stays valid for. It is more than one to allow for timer drift. */
const VALID_INTERVALS = 1.5;

export interface Timeline {
  readonly seconds: readonly number[];
  /** Returns the values of a metric as one array per broker history, with null where a sample is missing. */
  columns(figure: Figure): (number | null)[][];
}

export function timelineOf(histories: readonly History[]): Timeline {
  const step = (histories[0]?.intervalMs ?? 0) / 1000;
  const end = Math.max(...histories.flatMap(({ seconds }) => seconds.slice(-1)));
  const start = Math.max(end - HOUR_S, Math.min(...histories.flatMap(({ seconds }) => seconds.slice(0, 1))));
  const length = Number.isFinite(end) ? Math.floor((end - start) / step) + 1 : 0;
  const seconds = Array.from({ length }, (_, at) => end - (length - 1 - at) * step);
  const places = histories.map(({ seconds: own }) => {
    let at = -1;
    return seconds.map((time) => {
      while ((own[at + 1] ?? Infinity) <= time) at++;
      return time - (own[at] ?? -Infinity) < VALID_INTERVALS * step ? at : -1;
    });
  });
  return {
    seconds,
    columns: (figure) => histories.map((history, of) => places[of]!.map((at) => history[figure][at] ?? null)),
  };
}
