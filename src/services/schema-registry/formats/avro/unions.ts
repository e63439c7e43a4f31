/** Maps a JSON value to a union branch. The encoder and the decoder must agree on this mapping (ADR 0074). */
import { type AvroType, branchName } from './types.ts';

interface Branches {
  /** By branch name. */
  readonly indexes: ReadonlyMap<string, number>;
  /** The indexes of the records and maps. */
  readonly objects: readonly number[];
  /** The indexes of the other branches. An untagged value uses the first branch that represents it exactly. */
  readonly others: readonly number[];
}

/** Text stays text and an integer stays an integer if the union allows it. The default rank is 1. */
const RANK: Partial<Record<AvroType['kind'], number>> = { enum: 0, string: 0, double: 2, float: 3 };

const cache = new WeakMap<readonly AvroType[], Branches>();

export function branchesOf(types: readonly AvroType[]): Branches {
  let branches = cache.get(types);
  if (branches === undefined) {
    const isObject = (index: number): boolean => ['record', 'map'].includes(types[index]!.kind);
    const rank = (index: number): number => RANK[types[index]!.kind] ?? 1;
    const all = [...types.keys()];
    branches = {
      indexes: new Map(types.map((type, index) => [branchName(type), index])),
      objects: all.filter(isObject),
      others: all.filter((index) => !isObject(index)).sort((a, b) => rank(a) - rank(b)),
    };
    cache.set(types, branches);
  }
  return branches;
}
