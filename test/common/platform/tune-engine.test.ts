import { afterEach, beforeEach, expect, test, vi } from 'vitest';

const flags = vi.hoisted((): string[] => []);
vi.mock('node:v8', () => ({ setFlagsFromString: (flag: string) => flags.push(flag) }));
// Each test gets its own channel, because subscriptions last as long as the process.
vi.mock('node:diagnostics_channel', async (original) => {
  const { channel } = await original<typeof import('node:diagnostics_channel')>();
  return { channel: () => channel(Symbol('requests')) };
});
vi.mock('../../../src/common/platform/real-time.ts', () => ({
  setTimeout: (work: () => void, ms: number) => setTimeout(work, ms),
}));

const triggers = () => flags.filter((flag) => flag.includes('soft-trigger')).map((flag) => flag.split('=')[1]);

let engine: typeof import('../../../src/common/platform/tune-engine.ts');
beforeEach(async () => {
  vi.resetModules();
  engine = await import('../../../src/common/platform/tune-engine.ts');
  flags.length = 0;
  vi.useFakeTimers();
});
afterEach(() => vi.useRealTimers());

async function start(role: 'broker' | 'client') {
  engine.tuneEngineLater(role);
  vi.advanceTimersByTime(1000);
  await vi.dynamicImportSettled();
}

test('an embedded broker leaves the flags of its application alone', () => {
  engine.noteHttpRequest();
  vi.runAllTimers();
  expect(flags).toEqual([]);
});

test('a broker defers full collections only while HTTP requests keep arriving', async () => {
  await start('broker');
  expect(triggers()).toEqual([]);

  for (let request = 0; request < 3; request++) {
    engine.noteHttpRequest();
    vi.advanceTimersByTime(4000);
  }
  expect(triggers()).toEqual(['75']);

  vi.advanceTimersByTime(1000);
  engine.noteHttpRequest();
  expect(triggers()).toEqual(['75', '0', '75']);
});

test('a client command defers them until it ends', async () => {
  await start('client');
  engine.noteHttpRequest();
  vi.runAllTimers();
  expect(triggers()).toEqual(['75']);
});
