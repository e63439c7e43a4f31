/** Only the user knows whether an output is meant to depend on the batches, as that of an uploader does. */
import { describeItem, type Item } from '../outputs/item.ts';
import { isInOutput } from '../outputs/scope.ts';
import { accepting, type OutputDiff, type Question } from './classification.ts';

export function askAboutBatches(diff: OutputDiff): OutputDiff {
  const { expected, regrouped } = diff;
  const reported = new Set([...diff.missing, ...diff.unexpected]);
  const questions = expected.batchings.flatMap(({ output }): Question | [] => {
    const isOpen = (item: Item): boolean => isInOutput(item, output) && !reported.has(item);
    const missing = regrouped.missing.filter(isOpen);
    const unexpected = [...regrouped.unexpected, ...regrouped.duplicates].filter(isOpen);
    const item = missing[0] ?? unexpected[0];
    if (item === undefined) return [];

    const examples = [
      ...missing.slice(0, 1).map((each) => `only the reference has ${describeItem(each)}`),
      ...unexpected.slice(0, 1).map((each) => `only this run has ${describeItem(each)}`),
    ];
    const text = `${output} depends on how the input is batched: ${examples.join(', and ')}. Is it meant to, like one file per batch?`;
    return { problem: 'changed', item, text, shown: { missing, unexpected }, answer: accepting('batched', item) };
  });
  return { ...diff, questions: [...diff.questions, ...questions] };
}

/** The content of such an output has been compared, so the question hides no loss, and no later write can settle it. */
export function isAboutBatches({ answer }: Question): boolean {
  return answer?.option === 'accept' && answer.problem === 'batched';
}
