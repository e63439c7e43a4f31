import { KafkaError } from '../../../protocol/errors.ts';
import { listenerBaseName, listenerOwnName } from '../../common/config/broker-synonyms.ts';
import { findBrokerKey, findThrottleKey, type Settings } from '../../common/config/settings.ts';
import { splitList } from '../../common/config/value.ts';
import { abridged } from '../../common/text/wording.ts';
import { checkParses } from './check-parses.ts';

/**
 * A dynamic update cannot raise these thread counts to more than double, or lower them to less than half, of their
 * current value.
 */
const THREADS: ReadonlySet<string> = new Set([
  'background.threads',
  'log.cleaner.threads',
  'num.io.threads',
  'num.network.threads',
  'num.recovery.threads.per.data.dir',
  'num.replica.fetchers',
]);
const CLUSTER_WIDE_LISTENER_KEYS: ReadonlySet<string> = new Set([
  'max.connection.creation.rate',
  'max.connections',
  'num.network.threads',
]);

/**
 * Validates a broker's complete dynamic configuration in the same order as Kafka. `brokerId` is '' for cluster-wide
 * defaults. Throws `KafkaError` INVALID_REQUEST with Kafka's message.
 */
export function validateDynamicConfigs(brokerId: string, configs: ReadonlyMap<string, string>): void {
  const names = [...configs.keys()];
  refuse(names.filter(isFixed), "while the broker runs. Edit the broker's configuration, and restart it");
  refuse(
    names.filter((name) => name.startsWith('ssl.') && findBrokerKey(name) !== undefined),
    'for all listeners at once. Use the prefix listener.name.<listener>.',
  );
  for (const [name, value] of configs) {
    const key = findThrottleKey(name) ?? findBrokerKey(listenerBaseName(name) ?? name);
    if (key !== undefined) checkParses(name, key, value, 'INVALID_REQUEST');
  }
  if (brokerId !== '') return;
  refuse(names.filter(isPerBroker), 'for all brokers at once. Name one broker');
}

function isFixed(name: string): boolean {
  const key = findThrottleKey(name) === undefined && listenerBaseName(name) === undefined && findBrokerKey(name);
  return typeof key === 'object' && key.update === undefined;
}

function isPerBroker(name: string): boolean {
  const listenerKey = listenerBaseName(name);
  if (listenerKey === undefined) return findBrokerKey(name)?.update === 'per-broker';
  return !CLUSTER_WIDE_LISTENER_KEYS.has(listenerKey);
}

function refuse(names: readonly string[], reason: string): void {
  if (names.length > 0) {
    throw new KafkaError('INVALID_REQUEST', `Cannot change ${abridged(names.join(', '))} ${reason}.`);
  }
}

/**
 * Like `validateDynamicConfigs`, but also rejects a change that would more than double or halve a thread count, a list
 * with duplicates, and any value that names a Java class that Samsa would have to load.
 */
export function validateBrokerConfigs(current: Settings, brokerId: string, configs: ReadonlyMap<string, string>): void {
  validateDynamicConfigs(brokerId, configs);
  for (const [name, value] of configs) {
    if (THREADS.has(name)) checkThreads(name, Number(current.value(name)), Number(value));
    // Check only the values that changed. An existing value may have been accepted earlier by an Apache Kafka broker.
    if (current.originals.get(name) === value) continue;
    checkDuplicates(listenerBaseName(name) ?? name, value);
    checkClasses(listenerOwnName(name) ?? name, value);
  }
}

/** Kafka drops the repeated entries of a list everywhere else, but rejects them in a dynamic broker config. */
function checkDuplicates(name: string, value: string): void {
  const key = findBrokerKey(name);
  if (key?.type !== 'LIST') return;
  const entries = splitList(value);
  if (new Set(entries).size === entries.length) return;
  throw new KafkaError('INVALID_REQUEST', `${name} has a repeated entry. List each entry once.`);
}

function checkThreads(name: string, current: number, wanted: number): void {
  const min = Math.max(1, Math.floor(current / 2));
  const max = current * 2;
  if (wanted >= min && wanted <= max) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `${name} cannot go from ${current} to ${wanted} in one step. Use ${min} to ${max}.`,
  );
}

/** Samsa cannot load Java classes, so it accepts only Kafka's defaults, whose behaviour is built in. */
function checkClasses(name: string, value: string): void {
  const key = findBrokerKey(name);
  if (key?.update === undefined || !(key.type === 'CLASS' || name === 'metric.reporters')) return;
  const builtIn = splitList(key.default ?? '');
  const missing = (key.type === 'CLASS' ? [value] : splitList(value)).find((each) => !builtIn.includes(each.trim()));
  if (missing === undefined) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `${name} names the Java class ${abridged(missing)}, which Samsa cannot load. Remove it.`,
  );
}
