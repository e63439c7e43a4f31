/** Runs a client's scenarios and says how each went, one line each: `ok NAME` or `not ok NAME: why`. `SCENARIO=TEXT` selects by name. */
const limitMs = 60_000;

export async function runScenarios(scenarios) {
  let failed = 0;
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (!name.includes(process.env.SCENARIO ?? '')) continue;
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

/** One step of a run in which each builds on those before: says how it went, and how long it took, and a failure goes on. */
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
 * Ends a program that has cleaned up, with `process.exitCode`. Apache Kafka's coordinator of groups may not be there at first;
 * a consumer of kafkajs crashes then, and when it is disconnected before it has begun anew it tries to connect for ever.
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

/** Waits until `condition` returns something other than false or undefined. */
export async function until(what, condition, limit = 30_000) {
  const end = Date.now() + limit;
  for (;;) {
    const response = await condition();
    if (response !== false && response !== undefined) return response;
    if (Date.now() > end) throw new Error(`waited ${limit} ms for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}

let topics = 0;
/** A name no other run has used, so that a broker may be used twice. */
export const fresh = (what) => `${what}-${process.pid}-${Date.now().toString(36)}-${topics++}`;
