/** In tests, real time only guards against hangs. See "Tests and time" in CONTRIBUTING.md. */
import { isLong } from './long.ts';

/** The timeout of every test and hook. `npm run test:long` runs many more cases per test. */
export const TEST_TIMEOUT_MS = isLong ? 600_000 : 240_000;

/**
 * The timeout for polling a condition. It is shorter than the test timeout, so that a failure shows the unmet
 * condition.
 */
export const POLL_TIMEOUT_MS = 200_000;

/** A timeout or delay that cannot expire during a test. Code that wrongly waits for it makes the test time out. */
export const NEVER_MS = 1_200_000;

/**
 * The equivalent of `NEVER_MS` for the HTTP `wait` parameter: the largest `http.consume.max.wait.ms`. Tests tagged
 * `long` can outlast it.
 */
export const HTTP_NEVER_MS = 300_000;
