/** What this machine offers to tests. Skip a test only if it cannot run here, and state the reason beside it. */
import { createServer } from 'node:net';

export const isWindows = process.platform === 'win32';

/** `npm run test:compat -- windows-tests` sets the variable. */
export const isWine = process.env.SAMSA_TEST_WINE === '1';

/**
 * Windows has `tar`, but Wine does not.
 * @alias
 */
export const lacksTar = isWine;

/** Whether 127.0.0.2 can be bound. On macOS, that needs `sudo ifconfig lo0 alias 127.0.0.2`. */
export const hasSecondAddress = await new Promise<boolean>((resolve) => {
  const server = createServer().once('error', () => resolve(false));
  server.listen(0, '127.0.0.2', () => server.close(() => resolve(true)));
});
