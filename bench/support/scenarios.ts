/** What a file in `scenarios/` exports by default. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { BenchBroker, Where } from './brokers.ts';
import type { Figures } from './table.ts';

/** The unmeasured and the measured part of one run. */
export interface Timing {
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** A regular expression for the paths that `interfaces` runs. Default: all. */
  readonly paths?: string | undefined;
}

export interface Stoppable {
  stop(): Promise<void>;
}

interface BaseScenario {
  readonly title: string;
  /** More broker names, to compare configurations of Samsa. */
  readonly alsoAgainst?: string[];
  /** Limits the rounds of a slow scenario. */
  readonly maxRounds?: number;
  /** Called after the last run. */
  end?(): unknown;
}

/** A scenario whose brokers are started and warmed up once, and then measured in every round. */
export interface Scenario<Started extends Stoppable = BenchBroker> extends BaseScenario {
  readonly isCold?: false;
  /** Replaces `startBroker`. */
  start?(name: string, where: Where): Promise<Started>;
  /** Replaces the unmeasured runs. */
  warmUp?(broker: Started, seconds: number): Promise<unknown>;
  readonly kafkaWarmupSeconds?: number;
  run(broker: Started, timing: Timing, where: Where): Promise<Figures>;
}

/** A scenario in which each run starts its own brokers. */
export interface ColdScenario extends BaseScenario {
  readonly isCold: true;
  run(name: string, timing: Timing, where: Where): Promise<Figures>;
}

export type AnyScenario = Scenario<Stoppable> | ColdScenario;

/** Loads the given scenarios, or all if none is given. Returns a map keyed by name. */
export async function loadScenarios(names: string[]): Promise<Map<string, AnyScenario>> {
  const all = readdirSync(join(import.meta.dirname, '..', 'scenarios')).map((file) => basename(file, '.ts'));
  const scenarios = new Map<string, AnyScenario>();
  for (const name of names.length > 0 ? names : all.sort()) {
    if (!all.includes(name)) throw new Error(`unknown scenario ${name}; --list shows the scenarios`);
    scenarios.set(name, (await import(`../scenarios/${name}.ts`)).default);
  }
  return scenarios;
}
