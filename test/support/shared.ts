import { afterAll, onTestFinished } from 'vitest';

type Settings = Record<string, string>;

/** Registers a cleanup function to run when the resource is no longer used. */
export type Finish = (cleanup: () => void | Promise<void>) => void;

/**
 * Lets the tests in a file share a fixture that is slow to start. The returned function gives the same instance to all
 * tests that pass the same settings, and that instance is reset after each test. Call `shared` outside of any test.
 */
export function shared<T>(
  start: (settings: Settings, finish: Finish) => Promise<T>,
  reset: (used: T) => Promise<void>,
): (settings?: Settings) => Promise<T> {
  const bySettings = new Map<string, Promise<T>>();
  const cleanups: Parameters<Finish>[0][] = [];
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  return async (settings = {}) => {
    const key = JSON.stringify(settings);
    const starting = bySettings.get(key) ?? start(settings, (cleanup) => void cleanups.push(cleanup));
    bySettings.set(key, starting);
    const used = await starting;
    onTestFinished(() => reset(used));
    return used;
  };
}
