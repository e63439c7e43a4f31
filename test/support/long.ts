/**
 * `npm test -- --long` runs what `npm test` skips: tests tagged `long`, and the remaining cases of tests tagged `both`.
 * These helpers divide a test's cases between the two commands. The tags are defined in vitest.config.ts.
 */
export const isLong = process.env.SAMSA_TEST_LONG !== undefined;

/**
 * Returns the seeds for this run. `npm test` uses seeds 1 to `few`, and `npm test -- --long` uses the remaining seeds up
 * to `all`.
 */
export function seeds(few: number, all: number): number[] {
  const first = isLong ? few + 1 : 1;
  return Array.from({ length: isLong ? all - few : few }, (_, index) => first + index);
}

/**
 * Returns whether the case with this index belongs to the current run. `npm test` runs one case in every `stride`,
 * starting with case 0, and `npm test -- --long` runs the others.
 */
export function isTried(index: number, stride: number): boolean {
  return (index % stride === 0) !== isLong;
}
