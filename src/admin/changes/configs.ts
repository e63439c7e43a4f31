/** Changes configs, and describes the messages that this would delete. */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import type { Cluster } from '../../client/cluster.ts';
import {
  alterConfigs,
  type ConfigChange,
  type ConfigResource,
  type DescribedConfig,
} from '../../client/resources/configs.ts';
import { findBrokerKey } from '../../common/config/settings.ts';
import { unitOf, withUnit } from '../../common/config/units.ts';
import { type ConfigView, configViews } from '../config-views.ts';
import { newPlan } from './change.ts';
import { currentTopic } from './topics.ts';

/** The effective values of a config before and after a change, which are null for a secret. */
interface Effect {
  readonly name: string;
  readonly from: string | null;
  readonly to: string | null;
}

const RETENTION = /^(log\.)?retention\.(ms|bytes)$/;

export function prepareConfigChange(
  cluster: Cluster,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  current: readonly ConfigView[],
) {
  const configs = effectsOf(current, changes);
  return {
    async preview() {
      await alterConfigs(cluster, resource, changes, { validateOnly: true });
      const isTopic = resource.type === ConfigResourceType.TOPIC;
      const owner = isTopic ? (await currentTopic(cluster, resource.name)).topicId : resource.name;
      const steps = configs.map((each) =>
        (each.from ?? each.to) === null ? `${each.name} is overwritten` : configStep(each, 'none'),
      );
      const plan = newPlan({ scope: [owner, configs], steps, losses: configs.flatMap((each) => lossBy(each) ?? []) });
      return { configs, plan, changed: false };
    },
    apply: (cluster: Cluster) => alterConfigs(cluster, resource, changes).then(() => ({ configs, changed: true })),
  };
}

function effectsOf(current: readonly ConfigView[], changes: readonly ConfigChange[]): Effect[] {
  const byName = new Map(current.map((config) => [config.name, config]));
  return changes.map((change) => {
    const { name } = change;
    // DescribeConfigs omits some configs that are not set, so their names must show whether they are sensitive.
    const looksSecret = name.startsWith('listener.name.') || findBrokerKey(name)?.type === 'PASSWORD';
    const { value: from = null, inherited = null, isSecret = looksSecret } = byName.get(name) ?? {};
    return { name, from, to: isSecret ? null : (valueAfter(from, change) ?? inherited) };
  });
}

function valueAfter(current: string | null, { value, configOperation }: ConfigChange): string | null {
  const itemsOf = (list: string | null) => new Set(list?.match(/[^,\s]+/g));
  if (configOperation === AlterConfigOp.APPEND) return [...itemsOf(current).union(itemsOf(value))].join();
  if (configOperation === AlterConfigOp.SUBTRACT) return [...itemsOf(current).difference(itemsOf(value))].join();
  return value;
}

/** @param absent the word for a null value */
export function configStep({ name, from, to }: Effect, absent: string): string {
  const shown = (value: string | null): string => {
    if (value === '-1' && RETENTION.test(name)) return 'no limit';
    return value === null ? absent : withUnit(value, unitOf(name)) || 'empty';
  };
  return `${name} ${shown(from)} → ${shown(to)}`;
}

/** What setting or removing these configs of a topic would destroy. */
export function configLosses(
  described: readonly DescribedConfig[],
  changes: readonly Omit<Effect, 'from'>[],
): string[] {
  const writes = changes.map(({ name, to }) => ({ name, value: to }));
  return effectsOf(configViews(described, 'topic'), writes).flatMap((each) => lossBy(each) ?? []);
}

function lossBy({ name: fullName, from, to }: Effect): string | undefined {
  const name = fullName.replace(/^log\./, '');
  if (from === to || to === null) return undefined;

  const limitOf = (value: string | null): number => (value === null || Number(value) < 0 ? Infinity : Number(value));
  if (RETENTION.test(name) && limitOf(to) < limitOf(from)) {
    const which = name === 'retention.ms' ? 'Records older than' : 'The oldest records of partitions larger than';
    return `${which} ${withUnit(to, unitOf(name))} will be deleted. They cannot be restored.`;
  }

  const isAdded = (word: string): boolean =>
    to.toLowerCase().includes(word) && from?.toLowerCase().includes(word) !== true;
  if (name === 'cleanup.policy' && isAdded('compact')) {
    return 'All but the last record of each key will be deleted, and records without a key will be rejected.';
  }
  if (name === 'cleanup.policy' && isAdded('delete')) {
    return 'Records past the retention limit will be deleted, even the latest record for a key.';
  }
  if (name === 'remote.storage.enable' && isAdded('false')) {
    return 'Records that are only in remote storage will be deleted.';
  }
  const isUnclean = name === 'unclean.leader.election.enable' && isAdded('true');
  return isUnclean ? 'Acknowledged records can be lost when brokers fail.' : undefined;
}
