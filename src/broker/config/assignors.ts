import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';

/** Maps the class names of Kafka's built-in assignors to their short names. The config accepts either form. */
const NAMES: Readonly<Record<string, string>> = {
  'org.apache.kafka.coordinator.group.assignor.RangeAssignor': 'range',
  'org.apache.kafka.coordinator.group.assignor.SimpleAssignor': 'simple',
  'org.apache.kafka.coordinator.group.assignor.UniformAssignor': 'uniform',
  'org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor': 'sticky',
};

/** The supported assignors. Custom assignors are Java classes, which Samsa cannot load. */
const KNOWN = { 'group.consumer.assignors': ['uniform', 'range'], 'group.streams.assignors': ['sticky'] };

type AssignorsKey = 'group.consumer.assignors' | 'group.share.assignors' | 'group.streams.assignors';

/** The assignor names that groups can choose from. The first is the default. */
export function assignorNames(settings: Settings, key: AssignorsKey): string[] {
  const entries = settings.value(key) as readonly string[];
  return entries.map((entry) => NAMES[entry] ?? entry);
}

/** Throws `ConfigError` for duplicate or unknown assignors, or for more than one share group assignor. */
export function checkAssignors(settings: Settings): void {
  for (const key of ['group.consumer.assignors', 'group.streams.assignors'] as const) {
    const names = assignorNames(settings, key);
    const duplicated = names.find((name, index) => names.indexOf(name) < index);
    if (duplicated !== undefined) {
      throw new ConfigError(`${key} contains two assignors named ${duplicated}. Remove one.`);
    }
    const unknown = names.find((name) => !KNOWN[key].includes(name));
    if (unknown !== undefined) {
      throw new ConfigError(`${key} contains ${unknown}. Samsa supports only ${KNOWN[key].join(' and ')}.`);
    }
  }
  const { length, 0: shareAssignor } = assignorNames(settings, 'group.share.assignors');
  if (length > 1) throw new ConfigError(`group.share.assignors must have exactly one assignor, but it has ${length}.`);
  if (shareAssignor !== 'simple') {
    throw new ConfigError(`group.share.assignors contains ${shareAssignor}. Samsa supports only simple.`);
  }
}
