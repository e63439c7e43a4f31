/**
 * Helpers for testing share groups with raw requests. They set up a group without involving the group coordinator, and
 * build the requests of scripted members.
 */
import { Raw, type RequestOf } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';

export type Acknowledgement = [firstOffset: number, lastOffset: number, ...types: number[]];
export type GroupConfigs = Record<string, string | number | boolean>;

const GROUP_RESOURCE = 32;

/**
 * Sets a share group's configs and initializes its state, as the group coordinator would. Works on a single-broker
 * cluster.
 */
export async function prepareShareGroup(address: string, groupId: string, topicId: string, configs: GroupConfigs = {}) {
  const raw = await Raw.connect(address);
  const resource = { resourceType: GROUP_RESOURCE, resourceName: groupId };
  const wanted = Object.entries({ 'share.auto.offset.reset': 'earliest', ...configs });
  const changes = wanted.map(([name, value]) => ({ name, value: `${value}`, configOperation: 0 }));
  const { responses } = await raw.request('IncrementalAlterConfigs', 1, {
    resources: [{ ...resource, configs: changes }],
  });
  if (responses[0]!.errorCode !== 0) throw new Error(`the configs of ${groupId}: ${responses[0]!.errorMessage}`);
  await until(`the state and configs of ${groupId}`, async () => {
    await raw.request('FindCoordinator', 6, { keyType: 2, coordinatorKeys: [`${groupId}:${topicId}:0`] });
    const topics = [{ topicId, partitions: [{ partition: 0, stateEpoch: 1, startOffset: -1 }] }];
    const { results } = await raw.request('InitializeShareGroupState', 0, { groupId, topics });
    const described = await raw.request('DescribeConfigs', 4, {
      resources: [{ ...resource, configurationKeys: null }],
    });
    const known = new Map(described.results[0]!.configs.map(({ name, value }) => [name, value]));
    const isKnown = wanted.every(([name, value]) => known.get(name) === `${value}`);
    return isKnown && results[0]!.partitions.every(({ errorCode }) => errorCode === 0);
  });
  raw.close();
}

/** Builds the requests of a member's share session for partition 0. */
export function shareRequests(groupId: string, memberId: string, topicId: string) {
  let epoch = 0;
  const common = (acks: Acknowledgement[], fields: RequestOf<'ShareFetch'>) => {
    const acknowledgementBatches = acks.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes,
    }));
    const shareSessionEpoch = fields.shareSessionEpoch ?? epoch++;
    const isNamed = shareSessionEpoch === 0 || acks.length > 0;
    const topics = isNamed ? [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }] : [];
    return { groupId, memberId, shareSessionEpoch, topics, ...fields };
  };
  const limits = { maxWaitMs: 5000, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 };
  return {
    fetch: (fields: RequestOf<'ShareFetch'> = {}, acks: Acknowledgement[] = []) => ({
      ...limits,
      ...common(acks, fields),
    }),
    acknowledge: (acks: Acknowledgement[], fields: RequestOf<'ShareAcknowledge'> = {}) => common(acks, fields),
  };
}
