import { expect, test } from 'vitest';
import { createPinoLogger } from '../../../src/common/platform/logging/pino-logger.ts';

function sink(): { readonly lines: string[]; write(text: string): void } {
  const lines: string[] = [];
  return { lines, write: (text) => void lines.push(text) };
}

test('JSON lines include the level name, child logger fields and error fields', async () => {
  const destination = sink();
  const logger = await createPinoLogger({ level: 'info', pretty: false, destination });
  logger.debug({}, 'below the level');
  logger.child({ topic: 'orders' }).warn({ partition: 3, err: new RangeError('too far') }, 'careful');
  expect(destination.lines.map((line) => JSON.parse(line))).toEqual([
    {
      level: 'warn',
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
      topic: 'orders',
      partition: 3,
      err: expect.objectContaining({ type: 'RangeError', message: 'too far', stack: expect.any(String) }),
      msg: 'careful',
    },
  ]);
});

test('pretty lines include the time, level, message and fields', async () => {
  const destination = sink();
  const logger = await createPinoLogger({ level: 'info', pretty: true, destination });
  logger.info({ listener: 'PLAINTEXT' }, 'listening');
  expect(destination.lines.join('')).toMatch(
    /^\[\d\d:\d\d:\d\d\.\d{3}\] INFO: listening \{"listener":"PLAINTEXT"\}\n$/,
  );
});

test('terminal escape sequences sent by a client are not written to the terminal', async () => {
  const destination = sink();
  const logger = await createPinoLogger({ level: 'info', pretty: true, destination });
  const clientId = '\x1b[2J\x9b2J\u202e';
  logger.warn({ clientId, err: new Error(clientId) }, `refused ${clientId}`);
  expect(destination.lines.join('')).toContain(String.raw`refused \u001b[2J\u009b2J\u202e`);
  expect([...clientId].filter((each) => destination.lines.join('').includes(each))).toEqual([...'[2J2J']);
});
