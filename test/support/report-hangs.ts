/** Prints what the process is waiting for when a test times out, because vitest only reports where the test starts. */
import { beforeEach } from 'vitest';

beforeEach(({ signal }) => {
  signal.addEventListener('abort', () => console.error('still waiting for', process.getActiveResourcesInfo()));
});
