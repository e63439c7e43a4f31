/** Applies the same change to several topics or groups. One that fails does not stop the others. */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { type Change, newPlan } from '../../admin/changes/change.ts';

export interface Outcome<Value = unknown> {
  readonly name: string;
  readonly value?: Value;
  readonly error: KafkaError | null;
}

/** @param tolerated an error that is no failure, and gives an outcome without a value */
export function prepareEach<Details, Result>(
  names: readonly string[],
  prepare: (name: string) => Change<Details, Result>,
  tolerated?: ErrorName,
): Change<{ outcomes: Outcome<Details>[] }, { outcomes: Outcome<Result>[] }> {
  const attempt = async <Value>(work: (change: Change<Details, Result>) => Promise<Value>) => {
    const outcomes: Outcome<Value>[] = [];
    for (const name of new Set(names)) {
      try {
        outcomes.push({ name, value: await work(prepare(name)), error: null });
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        outcomes.push({ name, error: error.error === tolerated ? null : error });
      }
    }
    return outcomes;
  };
  return {
    async preview() {
      const outcomes = await attempt((change) => change.preview());
      const plans = outcomes.flatMap(({ value }) => value?.plan ?? []);
      const all = (part: 'steps' | 'warnings' | 'losses') => plans.flatMap((plan) => plan[part]);
      const scope = plans.map(({ id }) => id);
      return {
        outcomes,
        plan: newPlan({ scope, steps: all('steps'), warnings: all('warnings'), losses: all('losses') }),
      };
    },
    apply: async (cluster, run) => ({ outcomes: await attempt((change) => change.apply(cluster, run)) }),
  };
}

/** Throws one error for all the names that failed. */
export function throwFailures(outcomes: readonly Outcome[]): void {
  const failed = outcomes.flatMap(({ name, error }) => (error === null ? [] : [{ name, error }]));
  if (failed.length === 0) return;
  const { error: first } = failed[0]!;
  const sentences = failed.map(({ name, error }) => (error.message.includes(name) ? '' : `${name}: `) + error.message);
  throw failed.length === 1 && sentences[0] === first.message
    ? first
    : new KafkaError(first.error, sentences.join('; '));
}
