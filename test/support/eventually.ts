import { vi } from 'vitest';
import { POLL_TIMEOUT_MS } from './timeouts.ts';

/** Calls `check` until it stops throwing. Use it instead of `vi.waitFor`, whose timeout of 1 s cannot be configured. */
export function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(check, { timeout: POLL_TIMEOUT_MS, interval: 20 });
}
