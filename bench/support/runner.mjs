/** Runs one scenario: starts the brokers, warms each up, then measures them alternately (A B A B). */
import { startBroker } from './brokers.mjs';

/**
 * How long Apache Kafka is warmed up. The JVM needs many warm-up runs, because each new topic triggers recompilation.
 * In `produce-12p-1k`, Apache Kafka reached 200 MB/s in its first four runs and 500 MB/s from the ninth run on.
 */
const KAFKA_WARMUP_SECONDS = 60;
/**
 * Samsa gets a shorter warm-up than Apache Kafka to save time. If this affects the results at all, it is to Samsa's
 * disadvantage.
 */
const SAMSA_WARMUP_SECONDS = 15;

/**
 * Returns `{ title, brokers: { name: [figures of a run, …] } }`.
 * @param scenario has a `title` and `run(broker, timing, where)`, which returns the figures of one run. Optional:
 * - `start(name, where)` replaces `startBroker`
 * - `warmUp(broker, seconds)` replaces the unmeasured runs, and `kafkaWarmupSeconds` their duration
 * - `isCold`: nothing is started or warmed up, and `run` receives the broker's name
 * - `alsoAgainst` names more brokers for `start`, to compare configurations of Samsa
 * - `maxRounds` limits the rounds of a slow scenario
 * - `end()` is called after the last run
 * @param timing `{ warmupSeconds, seconds }` of a run
 * @param where `{ folder, profile }`, as `startBroker` takes them
 */
export async function runScenario(name, scenario, { against, rounds: requestedRounds, timing, where }) {
  const names = ['samsa', ...(scenario.alsoAgainst ?? []), ...against];
  const rounds = Math.min(requestedRounds, scenario.maxRounds ?? requestedRounds);
  const results = Object.fromEntries(names.map((broker) => [broker, []]));
  const started = new Map();
  const repeatRuns = async (broker, seconds) => {
    const endMs = performance.now() + seconds * 1000;
    while (performance.now() < endMs) await scenario.run(broker, timing, where);
  };
  const { start = startBroker, warmUp = repeatRuns, kafkaWarmupSeconds = KAFKA_WARMUP_SECONDS } = scenario;
  try {
    for (const broker of scenario.isCold ? [] : names) {
      progress(`${name}: warming up ${broker}`);
      started.set(broker, await start(broker, where));
      if (timing.warmupSeconds === 0) continue;
      await warmUp(started.get(broker), broker === 'kafka' ? kafkaWarmupSeconds : SAMSA_WARMUP_SECONDS);
    }
    for (let round = 1; round <= rounds; round++) {
      for (const broker of names) {
        progress(`${name}: ${broker}, round ${round} of ${rounds}`);
        results[broker].push(await scenario.run(started.get(broker) ?? broker, timing, where));
      }
    }
    return { title: scenario.title, brokers: results };
  } finally {
    progress('');
    // A crashed broker must not prevent the other brokers from being stopped and cleaned up.
    const stops = await Promise.allSettled([
      scenario.end?.(),
      ...Array.from(started.values(), (broker) => broker.stop()),
    ]);
    for (const stop of stops) if (stop.status === 'rejected') progress(String(stop.reason));
  }
}

function progress(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
  else if (text !== '') process.stderr.write(`# ${text}\n`);
}
