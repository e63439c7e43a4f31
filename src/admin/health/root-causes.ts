/** Groups findings by their root cause. */
import type { Finding } from './finding.ts';

/** The values of `Finding.cause`. Brokers that are down share one cause, since they often fail together. */
export const CAUSES = {
  down: 'brokers-down',
  unresponsive: (broker: number) => `broker-${broker}-unresponsive`,
  logDirOffline: (broker: number) => `broker-${broker}-log-dir-offline`,
  lagging: (broker: number) => `broker-${broker}-lagging`,
} as const;

/**
 * Lists each root cause directly before its consequences, with the status of the worst one. Brokers that are down come
 * first, then problems, then the rest in the given order. If several findings name the same cause, the first is the root.
 */
export function byRootCause(findings: readonly Finding[]): Finding[] {
  const groups = [...groupBy(findings, (finding) => finding.cause ?? finding).values()].map(rootFirst);
  const rank = ([root]: readonly Finding[]): number =>
    root?.cause === CAUSES.down ? 0 : root?.status === 'problem' ? 1 : 2;
  return groups.sort((a, b) => rank(a) - rank(b)).flat();
}

/** `Map.groupBy`, which Node.js 20 lacks. */
export function groupBy<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(item);
  }
  return groups;
}

function rootFirst(group: readonly Finding[]): Finding[] {
  const root = group.find(({ isConsequence }) => isConsequence !== true) ?? group[0]!;
  const isProblem = ({ status }: Finding): boolean => status === 'problem';
  const consequences = group.filter((each) => each !== root).sort((a, b) => +isProblem(b) - +isProblem(a));
  const { isConsequence: _, ...rest } = root;
  return [
    { ...rest, status: consequences.some(isProblem) ? 'problem' : root.status },
    ...consequences.map((each) => ({ ...each, isConsequence: true })),
  ];
}
