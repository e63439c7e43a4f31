/**
 * Removes all client-created metadata in one atomic change. Tests use this to return a running broker to a clean state.
 */

import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { survivesReset } from '../../../common/config/system-topics.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { quotaEntityParts } from '../image/client-quotas.ts';
import { configResource, type MetadataImage, type PartitionRegistration } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { securityRecords } from '../image/security-records.ts';
import { initialConfigs } from './config-control.ts';
import { ATOMIC, type Decision, RecordWriter } from './decision.ts';
import { DirectoryPlacement } from './directory-placement.ts';

/**
 * Removes topics, configs, client quotas, SCRAM users, ACLs and delegation tokens, and restores the values of a freshly
 * formatted directory. Brokers and feature levels are kept. Returns the names of the removed topics.
 */
export function resetMetadata(
  state: MetadataImage,
  config: Pick<ControllerConfig, 'minInsyncReplicas' | 'isMinIsrSet'>,
): Decision<string[]> {
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];

  const topics = [...state.topicsByName.values()].filter(({ name }) => !survivesReset(name));
  for (const { id } of topics) records.push(writer.write('RemoveTopicRecord', { topicId: id }));

  for (const [key, configs] of state.configsByResource) {
    const { type: resourceType, name: resourceName } = configResource(key);
    // Skip the configs of existing topics, because removing a topic also removes its configs.
    if (resourceType === ConfigResourceType.TOPIC && state.topicsByName.has(resourceName)) continue;

    const isClusterWide = resourceType === ConfigResourceType.BROKER && resourceName === '';
    const initial = isClusterWide ? initialConfigs(state, config) : new Map<string, string>();
    for (const name of new Set([...configs.keys(), ...initial.keys()])) {
      const before = configs.get(name);
      const value = initial.get(name) ?? null;
      if (value !== before) records.push(writer.write('ConfigRecord', { resourceType, resourceName, name, value }));
    }
  }

  for (const { entity, values } of state.clientQuotas.values()) {
    const parts = quotaEntityParts(entity);
    for (const [key, value] of values) {
      records.push(writer.write('ClientQuotaRecord', { entity: parts, key, value, remove: true }));
    }
  }

  for (const { user, mechanism } of state.scramCredentials.values()) {
    records.push(writer.write('RemoveUserScramCredentialRecord', { name: user, mechanism }));
  }

  const { acls, tokens } = securityRecords(state);
  for (const id of acls.keys()) records.push(writer.write('RemoveAccessControlEntryRecord', { id }));
  for (const tokenId of tokens.keys()) records.push(writer.write('RemoveDelegationTokenRecord', { tokenId }));

  return { records, response: topics.map(({ name }) => name), writing: ATOMIC };
}

/**
 * Gives the partitions of recreated topics the leaders that they had in `before`, if those are replicas, and at least
 * their leader epochs. kafkajs drops its positions when it finds that a leader has moved. librdkafka keeps a partition's
 * epoch even if the topic ID changes, and ignores all metadata with a lower one.
 */
export function restoreLeaders(state: MetadataImage, before: MetadataImage): Decision<void> {
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  for (const { name, id: topicId, partitions } of state.topicsByName.values()) {
    for (const current of partitions.values()) {
      const { partition: partitionId } = current;
      const earlier = before.topicsByName.get(name)?.partitions.get(partitionId);
      if (earlier === undefined) continue;

      const leader = current.isr.includes(earlier.leader) ? earlier.leader : current.leader;
      let epoch = current.leaderEpoch;
      if (leader !== current.leader) {
        records.push(writer.write('PartitionChangeRecord', { topicId, partitionId, ...ledBy(leader, current, state) }));
        epoch++;
      }
      // A record that names a leader bumps the epoch, even if the leader stays the same.
      for (; epoch < earlier.leaderEpoch; epoch++) {
        records.push(writer.write('PartitionChangeRecord', { topicId, partitionId, leader }));
      }
    }
  }
  return { records, response: undefined, writing: ATOMIC };
}

/** Makes the leader the preferred replica too, so that no later election moves it back. */
function ledBy(leader: number, { replicas, directories }: PartitionRegistration, state: MetadataImage) {
  const at = replicas.indexOf(leader);
  const rotated = <T>(items: readonly T[]): T[] => [...items.slice(at), ...items.slice(0, at)];
  const change = { leader, replicas: rotated(replicas) };
  return new DirectoryPlacement(state).isSupported ? { ...change, directories: rotated(directories) } : change;
}
