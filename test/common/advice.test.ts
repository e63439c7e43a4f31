import { expect, test } from 'vitest';
import { adviceLine, runnable, withRunnableCommands } from '../../src/common/text/advice.ts';

test.each([
  ['samsa topic create samsa', 'npx samsa-kafka topic create samsa -b kafka:1'],
  ['samsa doctor', 'npx samsa-kafka doctor -b kafka:1'],
  ['samsa doctor kafka:2', 'npx samsa-kafka doctor kafka:2'],
  ['samsa start --durable', 'npx samsa-kafka start --durable'],
  ['samsa dump-log /var/lib/samsa/data/0.log', 'npx samsa-kafka dump-log /var/lib/samsa/data/0.log'],
])('under npm, %j becomes %j', (command, expected) => {
  expect(runnable(command, { env: { npm_command: 'start' }, address: 'kafka:1' })).toBe(expected);
  expect(runnable(command, { env: {}, address: 'localhost:9092' })).toBe(command);
});

test('only commands are adapted, even if the prose looks like one', () => {
  const finding = {
    advice: 'Stop the group: samsa group reset.',
    commands: [{ description: 'See samsa topic', command: 'samsa cluster' }],
  };
  expect(adviceLine(withRunnableCommands(finding, { env: { npm_command: 'exec' }, address: 'kafka:1' }))).toBe(
    'Stop the group: samsa group reset. See samsa topic: npx samsa-kafka cluster -b kafka:1',
  );
});
