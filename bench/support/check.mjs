/** Compares results with bench/guards.mjs. */
import { guards } from '../guards.mjs';
import { median, ratiosOf } from './stats.mjs';
import { columns, number } from './table.mjs';

/** Returns `{ passed, line }` for each guard of the named scenarios. A guard whose figure was not measured fails. */
export function checkGuards(scenarios, names) {
  return guards
    .filter(({ scenario }) => names.includes(scenario))
    .map(({ scenario, figure, ratio, value }) => {
      const { samsa = [], kafka = [] } = scenarios[scenario]?.brokers ?? {};
      const measured = median(ratio ? ratiosOf(samsa, kafka, figure) : samsa.map((run) => run[figure]));
      const { min, max } = ratio ?? value;
      const passed = measured !== null && (min === undefined ? measured <= max : measured >= min);
      const found = measured === null ? 'not measured' : `${number(measured)}${ratio ? ' x Apache Kafka' : ''}`;
      const limit = min === undefined ? `at most ${number(max)}` : `at least ${number(min)}`;
      return { passed, line: `${passed ? 'ok    ' : 'FAILED'} ${scenario}: ${columns[figure]} ${found} (${limit})` };
    });
}
