/** Compares results with bench/guards.ts. */
import { guards } from '../guards.ts';
import type { ScenarioResult } from './results.ts';
import { median, ratiosOf } from './stats.ts';
import { columns, number, valuesOf } from './table.ts';

/** Returns a verdict for each guard of the named scenarios. A guard whose figure was not measured fails. */
export function checkGuards(
  scenarios: Record<string, ScenarioResult>,
  names: string[],
): { passed: boolean; line: string }[] {
  return guards
    .filter(({ scenario }) => names.includes(scenario))
    .map(({ scenario, figure, ratio, value }) => {
      const { samsa = [], kafka = [] } = scenarios[scenario]?.brokers ?? {};
      const ours = valuesOf(samsa, figure);
      const measured = median(ratio ? ratiosOf(ours, valuesOf(kafka, figure)) : ours);
      const bound = ratio ?? value;
      const passed = measured !== null && ('max' in bound ? measured <= bound.max : measured >= bound.min);
      const found = measured === null ? 'not measured' : `${number(measured)}${ratio ? ' x Apache Kafka' : ''}`;
      const limit = 'max' in bound ? `at most ${number(bound.max)}` : `at least ${number(bound.min)}`;
      return { passed, line: `${passed ? 'ok    ' : 'FAILED'} ${scenario}: ${columns[figure]} ${found} (${limit})` };
    });
}
