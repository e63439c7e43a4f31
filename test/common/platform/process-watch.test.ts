import { expect, it } from 'vitest';
import { procFigures } from '../../../src/common/platform/process-watch.ts';

it.runIf(process.platform === 'linux')('reads /proc without the thread pool, which a stalled disk can fill', () => {
  // The standard streams are open, and the main thread is running.
  expect(procFigures()?.openFiles).toBeGreaterThanOrEqual(3);
  expect(procFigures()?.threads).toBeGreaterThanOrEqual(1);
});
