/**
 * Everything that Samsa says about a consumer group is true, or says that it does not know. A lasting problem is
 * reported, a correct application gets no warning, and advice loses no record that the finding does not name.
 */
import { RunCollector } from '../../../src/broker/diagnostics/collectors/runs.ts';
import { LagHistory } from '../../../src/broker/lag/lag-history.ts';
import { SeenRecords } from '../../../src/broker/lag/seen-records.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { PLOTS } from './plots.ts';
import { runPlot } from './run-plot.ts';

export const PLOT_COUNT = Object.keys(PLOTS).length;

export function runApplications(seed: number): Promise<void> {
  return runPlot(seed, Object.keys(PLOTS)[seed % PLOT_COUNT]!);
}

export const plantedApplicationBugs: PlantedBugs = {
  'only the totals of a topic are judged': {
    plant: () =>
      replace(LagHistory.prototype, 'add', (add) => {
        return function (this: LagHistory, tick, monotonicMs, topic) {
          add.call(this, tick, monotonicMs, topic, { left: 0 });
        };
      }),
    run: (seed) => runPlot(seed, 'one slow member'),
    violation: /missing finding: the lag/,
  },
  'a restart before the first commit goes unnoticed': {
    plant: () => replace(RunCollector.prototype, 'lookedUp', () => () => {}),
    run: (seed) => runPlot(seed, 'a crash before the first commit'),
    violation: /missing finding: offsets/,
  },
  'deleted markers are taken for records': {
    plant: () =>
      replace(SeenRecords.prototype, 'after', () => ({ offset }) => ({ offset, isRecord: true })),
    run: (seed) => runPlot(seed, 'aborted records'),
    violation: /wrong number: 0 records/,
  },
};
