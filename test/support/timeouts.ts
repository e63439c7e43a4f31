/** Timeouts for tests. Tests use real time only to guard against hangs; see "Tests and time" in CONTRIBUTING.md. */
import { isLong } from './long.ts';

/** The timeout for every test and hook. It is longer in `npm run test:long`, which runs many more cases per test. */
export const TEST_TIMEOUT_MS = isLong ? 600_000 : 240_000;

/**
 * The timeout for polling a condition. It is shorter than the test timeout, so that a failure shows the unmet
 * condition.
 */
export const POLL_TIMEOUT_MS = 200_000;

/** A timeout or delay that cannot expire during a test. Code that wrongly waits for it makes the test time out. */
export const NEVER_MS = 1_200_000;

/**
 * The equivalent of `NEVER_MS` for the HTTP `wait` parameter. It is the largest value allowed for
 * `http.consume.max.wait.ms`. Note that tests tagged `long` may run for longer than this.
 */
export const HTTP_NEVER_MS = 300_000;
