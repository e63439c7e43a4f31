/** A wait that takes this long counts as a hang. */
export const HANG_MS = 60_000;
/** An operation that should take a fraction of a second has stalled if it takes this long. Speed belongs in `bench/`. */
export const STALL_MS = 5000;
const limitMs = 2 * HANG_MS;

/** Whether the program runs in its short form, which leaves some scenarios to the nightly tier. */
export const isShort = process.argv.includes('--short');

/**
 * Runs a client's scenarios and prints one line for each: `ok NAME` or `not ok NAME: why`. `SCENARIO=TEXT` selects by
 * name.
 * @param short the names of the scenarios that `--short` runs; by default, all
 */
export async function runScenarios(scenarios, { short = Object.keys(scenarios) } = {}) {
  const unknown = short.find((name) => !Object.hasOwn(scenarios, name));
  if (unknown !== undefined) throw new Error(`there is no scenario "${unknown}"`);
  let failed = 0;
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (!name.includes(process.env.SCENARIO ?? '') || (isShort && !short.includes(name))) continue;
    try {
      await withLimit(scenario());
      console.log(`ok ${name}`);
    } catch (error) {
      failed += 1;
      console.log(`not ok ${name}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
    }
  }
  process.exit(failed === 0 ? 0 : 1);
}

/**
 * Runs one step of a scenario in which each step depends on the previous ones. Prints the step's result and duration,
 * and rethrows its error if it fails.
 */
export async function step(what, work) {
  const startedAt = Date.now();
  try {
    await work();
    console.log(`ok ${what}`);
  } catch (error) {
    console.log(`not ok ${what}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
    throw error;
  } finally {
    console.log(`# ${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
  }
}

/**
 * Forces the process to exit with `process.exitCode`, because kafkajs may keep it alive. A kafkajs consumer crashes if
 * Apache Kafka's group coordinator is not available yet, and if it is then disconnected before it has restarted, it
 * keeps reconnecting forever.
 */
export function leave() {
  process.exit();
}

function withLimit(work) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${limitMs} ms`)), limitMs);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

/** Polls `condition` until it returns a value other than `false` or `undefined`. */
export async function until(what, condition, limit = HANG_MS) {
  const end = Date.now() + limit;
  for (;;) {
    const response = await condition();
    if (response !== false && response !== undefined) return response;
    if (Date.now() > end) throw new Error(`waited ${limit} ms for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}

let topics = 0;
/** Generates a name that is unique across runs, so that several runs can use the same broker. */
export const fresh = (what) => `${what}-${process.pid}-${Date.now().toString(36)}-${topics++}`;
