/**
 * `npm run test:long` runs what `npm test` skips: tests tagged `long`, and the remaining cases of tests tagged `both`.
 * These helpers split the cases. The tags are defined in vitest.config.ts.
 */
export const isLong = process.env.SAMSA_TEST_LONG !== undefined;

/** The seeds for this run: 1 to `few` in `npm test`, and the rest up to `all` in `npm run test:long`. */
export function seeds(few: number, all: number): number[] {
  const first = isLong ? few + 1 : 1;
  return Array.from({ length: isLong ? all - few : few }, (_, index) => first + index);
}

/** Whether this run includes the case. `npm test` runs every `stride`-th case, starting at 0. */
export function isTried(index: number, stride: number): boolean {
  return (index % stride === 0) !== isLong;
}
