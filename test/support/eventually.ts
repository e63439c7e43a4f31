import { vi } from 'vitest';
import { POLL_TIMEOUT_MS } from './timeouts.ts';

/**
 * Calls `check` until it stops throwing. Prefer it to `vi.waitFor`, whose default timeout of 1 s cannot be changed
 * globally.
 */
export function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(check, { timeout: POLL_TIMEOUT_MS, interval: 20 });
}
