/** What each Apache Kafka release offers, as `compat-tests/comparison/releases/record.ts` recorded it from its jars. */
import { ConfigError } from '../../common/config/config-error.ts';
import kafka36 from './tables/3.6.json' with { type: 'json' };
import kafka37 from './tables/3.7.json' with { type: 'json' };
import kafka38 from './tables/3.8.json' with { type: 'json' };
import kafka39 from './tables/3.9.json' with { type: 'json' };
import kafka40 from './tables/4.0.json' with { type: 'json' };
import kafka41 from './tables/4.1.json' with { type: 'json' };
import kafka42 from './tables/4.2.json' with { type: 'json' };
import kafka43 from './tables/4.3.json' with { type: 'json' };
import kafka44 from './tables/4.4.json' with { type: 'json' };

/** The default of each config, by name. */
export type Defaults = Readonly<Record<string, string | null>>;
/** The lowest and the highest version. */
type Ranges = Readonly<Record<string, readonly number[]>>;

export interface ReleaseTable {
  /** The patch release that was recorded, such as `3.7.2`. */
  readonly release: string;
  /** By API key. */
  readonly apis: Ranges;
  readonly supportedFeatures: Ranges;
  /** The feature levels of a new cluster. */
  readonly finalizedFeatures: Readonly<Record<string, number>>;
  readonly topicConfigs: Defaults;
  /** Empty if groups have no configs. */
  readonly groupConfigs: Defaults;
  readonly brokerConfigs: Defaults;
}

/** Oldest first. */
export const TABLES: readonly ReleaseTable[] = [
  kafka36,
  kafka37,
  kafka38,
  kafka39,
  kafka40,
  kafka41,
  kafka42,
  kafka43,
  kafka44,
];

/** The release that Samsa implements. What it lacks is Samsa's own or optional, and is the same in every release. */
export const NEWEST: ReleaseTable = TABLES.at(-1)!;

export function versionOf({ release }: Pick<ReleaseTable, 'release'>): string {
  return release.replace(/^(\d+\.\d+)\.\d+$/, '$1');
}

/** Finds the table for `3.7` or `3.7.1`. Throws `ConfigError` for anything else. */
export function tableOf(version: unknown): ReleaseTable {
  const wanted = typeof version === 'string' ? versionOf({ release: version }) : undefined;
  const table = TABLES.find((each) => versionOf(each) === wanted);
  if (table !== undefined) return table;

  const problem =
    wanted === undefined
      ? `The Kafka version ${version} must be a string`
      : `The Kafka version '${version}' is unknown`;
  throw new ConfigError(`${problem}. Use one of ${TABLES.map(versionOf).join(', ')}.`);
}

/** The first version that has something. */
export function addedIn(has: (table: ReleaseTable) => boolean): string {
  return versionOf(TABLES.find(has) ?? NEWEST);
}

export function isBefore(table: ReleaseTable, version: string): boolean {
  return TABLES.indexOf(table) < TABLES.indexOf(tableOf(version));
}
