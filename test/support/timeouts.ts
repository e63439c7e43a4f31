/** Timeouts for tests. Tests use real time only to guard against hangs; see "Tests and time" in CONTRIBUTING.md. */
import { isLong } from './long.ts';

/** The timeout for every test and hook. It is longer in `npm test -- --long`, which runs many more cases per test. */
export const TEST_TIMEOUT_MS = isLong ? 600_000 : 240_000;

/**
 * The timeout for polling until a condition holds. It is shorter than the test timeout, so that a failing test reports
 * the unmet condition instead of a generic timeout.
 */
export const POLL_TIMEOUT_MS = 200_000;

/**
 * A duration so long that it never elapses during a test. If the code under test wrongly waits for it, the test times
 * out.
 */
export const NEVER_MS = 1_200_000;

/**
 * The equivalent of `NEVER_MS` for the HTTP `wait` parameter. It is the largest value allowed for
 * `http.consume.max.wait.ms`. Note that tests tagged `long` may run for longer than this.
 */
export const HTTP_NEVER_MS = 300_000;
