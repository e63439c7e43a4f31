import type { Expected } from '../../src/chaos/outputs/compare.ts';
import type { Item } from '../../src/chaos/outputs/item.ts';

export function record(key: string | null, value: string | object, headers = {}): Item {
  return { topic: 't', key, value: typeof value === 'string' ? value : JSON.stringify(value), headers };
}

export function expecting(items: readonly Item[], options: Partial<Expected> = {}): Expected {
  return {
    topic: items[0]!.topic,
    items,
    ignored: [],
    isTable: false,
    isCumulative: false,
    isOrdered: true,
    ...options,
  };
}
