import { expect, test } from 'vitest';
import { terminate } from '../../src/chaos/faults/steps.ts';
import type { Run } from '../../src/chaos/run/run.ts';

test.each([
  ['SIGTERM', 'the application has ended'],
  ['SIGKILL', 'the application was ended by SIGKILL'],
  [1, 'the application exited with code 1'],
])('if the command ends with %s after SIGTERM, the timeline says that %s', async (exit, text) => {
  const actions: string[] = [];
  const app = { exit: undefined as unknown, signal: () => {}, kill: async () => Object.assign(app, { exit }) };
  await terminate({ app, act: async (action: string) => void actions.push(action) } as unknown as Run);
  expect(actions).toEqual(['SIGTERM', text]);
});
