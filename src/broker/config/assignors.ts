import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';

/** Kafka's own assignors can also be named by their class. */
const NAMES: Readonly<Record<string, string>> = {
  'org.apache.kafka.coordinator.group.assignor.RangeAssignor': 'range',
  'org.apache.kafka.coordinator.group.assignor.SimpleAssignor': 'simple',
  'org.apache.kafka.coordinator.group.assignor.UniformAssignor': 'uniform',
  'org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor': 'sticky',
};

/** Other assignors are Java classes, which Samsa cannot load. */
const KNOWN = { 'group.consumer.assignors': ['uniform', 'range'], 'group.streams.assignors': ['sticky'] };

type AssignorsKey = 'group.consumer.assignors' | 'group.share.assignors' | 'group.streams.assignors';

/** The names that groups can choose from. The first one is the default. */
export function assignorNames(settings: Settings, key: AssignorsKey): string[] {
  const entries = settings.value(key) as readonly string[];
  return entries.map((entry) => NAMES[entry] ?? entry);
}

/** Throws `ConfigError` for two assignors of one name, unknown ones, and several of share groups. */
export function checkAssignors(settings: Settings): void {
  for (const key of ['group.consumer.assignors', 'group.streams.assignors'] as const) {
    const names = assignorNames(settings, key);
    const twice = names.find((name, index) => names.indexOf(name) < index);
    if (twice !== undefined) throw new ConfigError(`${key} has two assignors with the name ${twice}. Remove one.`);
    const unknown = names.find((name) => !KNOWN[key].includes(name));
    if (unknown !== undefined)
      throw new ConfigError(`${key} has ${unknown}. Samsa has only ${KNOWN[key].join(' and ')}.`);
  }
  const { length, 0: ofShares } = assignorNames(settings, 'group.share.assignors');
  if (length > 1) throw new ConfigError(`group.share.assignors must have exactly one assignor, but it has ${length}.`);
  if (ofShares !== 'simple') throw new ConfigError(`group.share.assignors has ${ofShares}. Samsa has only simple.`);
}
