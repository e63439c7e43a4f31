/** A path is one task, done through one interface. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as Samsa from 'samsa-kafka';
import type { Broker } from '../../compat-tests/harness/broker.ts';
import type { launchChromium } from '../../compat-tests/harness/chromium.ts';
import { outputOf } from '../../compat-tests/harness/commands.ts';
import { post } from '../../compat-tests/harness/http.ts';
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import type { Input, Shape } from './inputs.ts';

export const PARTITIONS = [0, 1, 2];
/** The records per request, wherever the caller chooses. */
export const BATCH_RECORDS = 500;

export interface Job extends Input {
  readonly broker: Broker;
  readonly embedded: Awaited<ReturnType<typeof Samsa.startBroker>>;
  readonly browser: Awaited<ReturnType<typeof launchChromium>>;
  /** The `samsa` command, for a shell. */
  readonly samsa: string;
  /** Makes the name of a topic unique to this input. */
  topic(name: string): string;
}

export interface Path {
  readonly name: string;
  /** The name of the path to compare with. */
  readonly baseline?: string;
  /** Default: `nested`. */
  readonly shape?: Shape;
  /** Not measured. */
  prepare?(job: Job): Promise<unknown>;
  /** Resolves with the number of records that it has handled, unless there is a `count`. */
  run(job: Job): Promise<unknown>;
  /** Not measured. */
  count?(job: Job): number | Promise<number>;
  /** A search handles one record, and other paths all. */
  readonly isSearch?: boolean;
}

/** The steps of a path that fills a new topic. */
export function writing(name: string): Required<Pick<Path, 'prepare' | 'count'>> {
  return {
    prepare: (job) => post(`${job.broker.url}/topics`, { name: job.topic(name), partitions: PARTITIONS.length }),
    count: (job) => stored(job, name),
  };
}

export async function stored({ broker, topic }: Job, name: string): Promise<number> {
  const raw = await Raw.connect(broker.address);
  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, timestamp: -1n }));
  const { topics } = await raw.request('ListOffsets', 6, {
    replicaId: -1,
    topics: [{ name: topic(name), partitions }],
  });
  raw.close();
  return topics[0]!.partitions.reduce((sum, { offset }) => sum + Number(offset), 0);
}

/** Runs a command line in the input's directory, with its standard output in a file. */
export function shell({ broker, directory }: Job, line: string): Promise<string> {
  const env = { SAMSA_BOOTSTRAP_SERVER: broker.address };
  return outputOf(['bash', '-o', 'pipefail', '-c', `{ ${line}; } >output`], { cwd: directory, env });
}

/** How often the last `shell` has printed the text. */
export function printed({ directory }: Job, text = '\n'): number {
  return readFileSync(join(directory, 'output'), 'latin1').split(text).length - 1;
}

export function batchesOf<T>(all: readonly T[]): T[][] {
  const starts = Array.from({ length: Math.ceil(all.length / BATCH_RECORDS) }, (_, at) => at * BATCH_RECORDS);
  return starts.map((start) => all.slice(start, start + BATCH_RECORDS));
}
