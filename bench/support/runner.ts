/** Runs one scenario: starts the brokers, warms each up, then measures them alternately (A B A B). */
import { isKafka, startBroker, type Where } from './brokers.ts';
import type { ScenarioResult } from './results.ts';
import type { AnyScenario, Scenario, Stoppable, Timing } from './scenarios.ts';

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

interface RunOptions {
  /** The brokers to compare with Samsa. */
  readonly against: string[];
  readonly rounds: number;
  readonly timing: Timing;
  readonly where: Where;
}

export async function runScenario(name: string, scenario: AnyScenario, options: RunOptions): Promise<ScenarioResult> {
  const { timing, where } = options;
  const names = ['samsa', ...(scenario.alsoAgainst ?? []), ...options.against];
  const rounds = Math.min(options.rounds, scenario.maxRounds ?? Infinity);
  const results: ScenarioResult['brokers'] = Object.fromEntries(names.map((broker) => [broker, []]));
  const started = new Map<string, Stoppable>();
  try {
    if (!scenario.isCold) {
      const { start = startBroker, kafkaWarmupSeconds = KAFKA_WARMUP_SECONDS } = scenario;
      for (const broker of names) {
        progress(`${name}: warming up ${broker}`);
        started.set(broker, await start(broker, where));
        const seconds = isKafka(broker) ? kafkaWarmupSeconds : SAMSA_WARMUP_SECONDS;
        if (timing.warmupSeconds > 0) await warmUp(scenario, started.get(broker)!, seconds, options);
      }
    }
    for (let round = 1; round <= rounds; round++) {
      for (const broker of names) {
        progress(`${name}: ${broker}, round ${round} of ${rounds}`);
        const run = scenario.isCold
          ? scenario.run(broker, timing, where)
          : scenario.run(started.get(broker)!, timing, where);
        results[broker]!.push(await run);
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

async function warmUp(
  scenario: Scenario<Stoppable>,
  broker: Stoppable,
  seconds: number,
  { timing, where }: RunOptions,
) {
  const endMs = performance.now() + seconds * 1000;
  if (scenario.warmUp !== undefined) await scenario.warmUp(broker, seconds);
  else while (performance.now() < endMs) await scenario.run(broker, timing, where);
}

function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
  else if (text !== '') process.stderr.write(`# ${text}\n`);
}
