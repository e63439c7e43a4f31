import type { ChaosFlags } from '../../src/chaos/options.ts';
import { type ExpectedOutput, exactly } from '../../src/chaos/outputs/expected.ts';
import type { Item } from '../../src/chaos/outputs/item.ts';
import { resultOf } from '../../src/chaos/report/result.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';

export function record(key: string | null, value: string | object, headers = {}): Item {
  return { topic: 't', key, value: typeof value === 'string' ? value : JSON.stringify(value), headers };
}

/** @param line the method and path */
export function call(line: string, body: object = {}): Item {
  return { ...record(line, body), topic: '(api)' };
}

export function expecting(items: readonly Item[], options: Partial<ExpectedOutput> = {}): ExpectedOutput {
  return { ...exactly(items[0]!.topic, items), ...options };
}

export const inTopic = (topic: string, ...items: Item[]): Item[] =>
  items.map((item, offset) => ({ partition: 0, offset, ...item, topic }));

/** The evidence of a run that has left `items` in its topics and its state. */
export function evidenceOf(reference: ExpectedOutput[], items: Item[], facts: Partial<Evidence> = {}): Evidence {
  const outputs = Map.groupBy(items, ({ topic }) => topic);
  return {
    outputs,
    baseline: new Map(reference.map(({ topic, items }) => [topic, items])),
    deadLetterOutputs: [],
    readTopics: new Set(['orders']),
    writtenTopics: new Set([...outputs.keys()].filter((topic) => topic !== 'orders')),
    transactionalTopics: new Set(),
    requests: new Map(),
    mayStillSend: false,
    isUnfinished: false,
    stall: undefined,
    isCheckPassed: undefined,
    traits: new Set(),
    timeline: [],
    ...facts,
  };
}

/** Judges a run that has left `items` in its topics and its state. */
export function verdict(
  reference: ExpectedOutput[],
  items: Item[],
  facts: Partial<Evidence> = {},
  flags: ChaosFlags = {},
) {
  const evidence = evidenceOf(reference, items, facts);
  const trial = {
    id: 'kill:after-fetch:1',
    description: 'kill it',
    fault: 'kill',
    moment: 'after-fetch',
    nth: 1,
    targets: [],
    dependency: undefined,
  } as const;
  return resultOf({ trial, evidence, notes: [], log: [], checkLog: [], timeoutMs: 20_000 }, reference, flags);
}
