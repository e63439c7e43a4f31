import { expect, test } from 'vitest';
import { withRunnableCommands } from '../../src/common/collections/advice.ts';
import { shellCommand } from '../../src/common/collections/wording.ts';

test.each([
  ['Run: samsa topic create a.b. Then retry.', 'Run: npx samsa-kafka topic create a.b -b kafka:1. Then retry.'],
  [
    `Run: ${shellCommand`samsa group reset ${"it's. A: samsa group"} --topic ${'t.'}`}`,
    String.raw`Run: npx samsa-kafka group reset 'it'\''s. A: samsa group' --topic 't.' -b kafka:1`,
  ],
  ['Then run samsa cluster again.', 'Then run npx samsa-kafka cluster again.'],
  ['group samsa has members', 'group samsa has members'],
])('under npm, %j becomes %j', (advice, expected) => {
  expect(withRunnableCommands(advice, { env: { npm_command: 'start' }, address: 'kafka:1' })).toBe(expected);
  expect(withRunnableCommands(advice, { env: {}, address: 'localhost:9092' })).toBe(advice);
});
