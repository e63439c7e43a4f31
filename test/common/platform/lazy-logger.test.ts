import { expect, test, vi } from 'vitest';
import { lazyLogger } from '../../../src/common/platform/logging/lazy-logger.ts';
import { jsonLogger } from '../../../src/common/platform/logging/pino-logger.ts';

test.for(['debug', 'info', 'warn', 'error'] as const)('a lazy logger is created by its first %s line', (level) => {
  const lines: unknown[] = [];
  const create = vi.fn(() => jsonLogger('debug', { write: (line) => lines.push(JSON.parse(line)) }));
  const logger = lazyLogger(create);
  const child = logger.child({ node: 1 }).child({ topic: 'orders' });
  expect(create).not.toHaveBeenCalled();

  child[level]({ offset: 7 }, 'first');
  logger[level]({}, 'second');
  expect(create).toHaveBeenCalledOnce();
  expect(lines).toEqual([
    { level, time: expect.any(String), node: 1, topic: 'orders', offset: 7, msg: 'first' },
    { level, time: expect.any(String), msg: 'second' },
  ]);
});
