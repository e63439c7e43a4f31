/**
 * Client metrics subscriptions (KIP-714), which specify the clients that push metrics, the metrics that they push, and
 * the push interval.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { clientMetricsKeys } from '../../common/config/catalogue/client-metrics.ts';
import type { ConfigKey } from '../../common/config/catalogue/key.ts';
import { splitList } from '../../common/config/value.ts';
import { PatternError, type PatternMatcher } from '../../common/patterns/pattern-matcher.ts';
import { abridged } from '../../common/text/wording.ts';
import { checkParses } from './check-parses.ts';

export const clientMetricsCatalogue: ReadonlyMap<string, ConfigKey> = new Map(Object.entries(clientMetricsKeys));

export const MIN_PUSH_INTERVAL_MS = 100;
export const MAX_PUSH_INTERVAL_MS = 3_600_000;

/** The client attributes that a subscription can match. */
export const CLIENT_SELECTORS = [
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
] as const;
export type ClientSelector = (typeof CLIENT_SELECTORS)[number];

export interface ClientMetricsSubscription {
  readonly intervalMs: number;
  /** The subscribed metric name prefixes. A configured `*` is stored as an empty string, which matches every name. */
  readonly metrics: readonly string[];
  /** Java regular expressions, keyed by client attribute. Each must match the attribute's entire value. */
  readonly match: ReadonlyMap<ClientSelector, string>;
}

/**
 * Parses a subscription's configs and fills in the defaults. Throws `KafkaError` if `match` is malformed, but does not
 * compile the patterns in it.
 */
export function clientMetricsSubscription(configs: ReadonlyMap<string, string>): ClientMetricsSubscription {
  const text = (name: keyof typeof clientMetricsKeys): string => configs.get(name) ?? clientMetricsKeys[name].default;
  const metrics = splitList(text('metrics'));
  return {
    intervalMs: Number(text('interval.ms')),
    metrics: metrics.includes('*') ? [''] : metrics,
    match: matchingPatterns(splitList(text('match'))),
  };
}

/**
 * Validates the configs of a client metrics subscription. Throws a `KafkaError` (INVALID_REQUEST or INVALID_CONFIG)
 * with the same message as Kafka. See also `validateMatchPatterns`.
 */
export function validateClientMetricsConfigs(configs: ReadonlyMap<string, string>): void {
  for (const [name, text] of configs) {
    const key = clientMetricsCatalogue.get(name);
    if (key === undefined) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `Client metrics subscriptions have no config '${abridged(name)}'. Use one of ${[...clientMetricsCatalogue.keys()].join(', ')}.`,
      );
    }
    checkParses(name, key, text);
  }
  const { intervalMs } = clientMetricsSubscription(configs);
  if (intervalMs < MIN_PUSH_INTERVAL_MS || intervalMs > MAX_PUSH_INTERVAL_MS) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `interval.ms=${intervalMs} is not allowed. Use ${MIN_PUSH_INTERVAL_MS} to ${MAX_PUSH_INTERVAL_MS}.`,
    );
  }
}

/**
 * Validates the patterns of a `match` config by compiling them. Compilation is asynchronous, so the controller cannot
 * run this check. Rejects with `KafkaError`.
 */
export async function validateMatchPatterns(value: string, match: PatternMatcher): Promise<void> {
  for (const text of splitList(value)) {
    try {
      await match(matchingPattern(text)[1], []);
    } catch (cause) {
      if (!(cause instanceof PatternError)) throw cause;
      if (cause.code === 'BUSY') throw new KafkaError('REQUEST_TIMED_OUT', cause.message, { cause });
      throw illegalPattern(text, cause);
    }
  }
}

function matchingPatterns(patterns: readonly string[]): ReadonlyMap<ClientSelector, string> {
  return new Map(patterns.map(matchingPattern));
}

/** The first `=` ends the selector. Any further ones belong to the pattern. */
const NAME_AND_PATTERN = /^([^=]*)=(.*)$/s;

function matchingPattern(text: string): [ClientSelector, string] {
  const [, name, pattern] = NAME_AND_PATTERN.exec(text) ?? [];
  const selector = CLIENT_SELECTORS.find((known) => known === name?.trim());
  if (selector === undefined) throw illegalPattern(text);
  return [selector, pattern!.trim()];
}

function illegalPattern(text: string, cause?: unknown): KafkaError {
  const expected = `SELECTOR=REGEX, with a valid regular expression and one of the selectors ${CLIENT_SELECTORS.join(', ')}`;
  return new KafkaError('INVALID_CONFIG', `match cannot contain '${abridged(text)}'. Use ${expected}.`, { cause });
}
