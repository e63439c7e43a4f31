/** The figures of the `interfaces` scenario, which has one row per path instead of one per broker. */
import { median } from '../support/stats.ts';
import type { Figures } from '../support/table.ts';

/** `ms` is the time for the small input. The CPU seconds are per million records of the large one. */
type Measure = 'ms' | 'CPU s' | 'broker CPU s';
export type PathFigure = `${string}: ${Measure}` | `${string}: times ${string}`;

export interface PathRow {
  readonly path: string;
  readonly ms: number | null;
  readonly cpuSeconds: number | null;
  readonly brokerCpuSeconds: number | null;
  readonly baseline: string;
  /** The CPU time relative to the baseline's. */
  readonly times: number | null;
}

/** The medians of each path, with the worst gap first. */
export function pathRowsOf(runs: Figures[]): PathRow[] {
  const figures = Object.keys(runs[0] ?? {});
  const medianOf = (figure: PathFigure): number | null => median(runs.map((run) => run[figure]));
  const rows = figures.flatMap((figure) => {
    const [, path, baseline] = /^(.+): times (.+)$/.exec(figure) ?? [];
    if (path === undefined || baseline === undefined) return [];
    const ms = medianOf(`${path}: ms`);
    const cpuSeconds = medianOf(`${path}: CPU s`);
    const brokerCpuSeconds = medianOf(`${path}: broker CPU s`);
    return { path, ms, cpuSeconds, brokerCpuSeconds, baseline, times: medianOf(`${path}: times ${baseline}`) };
  });
  return rows.sort((a, b) => (b.times ?? 0) - (a.times ?? 0));
}
