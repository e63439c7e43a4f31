import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { replicasByDefault } from '../metadata/control/replica-placement.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { MIN_ISR } from '../metadata/min-isr.ts';
import { offsetsTopic, shareStateTopic, transactionTopic } from './coordinator-topics.ts';

/**
 * The values of the broker configs that adapt to the size of the cluster while they are unset. They describe each
 * internal topic as it is, or as it would be created now.
 */
export function adaptedDefaults(config: BrokerConfig, image: MetadataImage): Map<string, number> {
  const byDefault = replicasByDefault(image.brokers.values());
  const defaults = new Map([['default.replication.factor', byDefault]]);

  for (const define of [offsetsTopic, transactionTopic, shareStateTopic]) {
    const { name, configPrefix, configs, replicationFactor, isReplicationSet } = define(config);
    const partition = image.topicsByName.get(name)?.partitions.get(0);
    const planned = isReplicationSet ? replicationFactor : byDefault;
    const replicas = partition === undefined ? planned : partition.replicas.length - partition.addingReplicas.length;
    defaults.set(`${configPrefix}.replication.factor`, replicas);

    const wanted = configs.find((each) => each.name === MIN_ISR)?.value;
    if (wanted === undefined) continue;
    // A topic that is short of replicas lets one of them fail, as in `growing-topics.ts`.
    const highest = replicas < replicationFactor ? Math.max(replicas - 1, 1) : replicas;
    const minIsr = image.configs(ConfigResourceType.TOPIC, name).get(MIN_ISR) ?? Math.min(Number(wanted), highest);
    defaults.set(`${configPrefix}.min.isr`, Math.min(Number(minIsr), replicas));
  }
  return defaults;
}
