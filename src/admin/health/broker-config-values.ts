import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/configs.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';

/**
 * Reads configs and reports from all brokers at once, and returns a function that lists the values of a key. Skips empty
 * values, and brokers that refuse or do not respond in time.
 */
export async function brokerConfigValues(
  cluster: Cluster,
  brokerIds: readonly number[],
  keys: readonly string[],
  timeoutMs: number,
): Promise<(key: string) => string[]> {
  const late = new AbortController();
  const timer = cluster.ports.clock.after(timeoutMs, () => late.abort());
  const ask = (id: number) => describeConfigs(cluster, { type: ConfigResourceType.BROKER, name: `${id}` }, { keys });
  const responses = await Promise.allSettled(brokerIds.map((id) => unlessAborted(ask(id), late.signal)));
  timer.cancel();
  const configs = responses.flatMap((response) => (response.status === 'fulfilled' ? response.value : []));
  return (key) => configs.flatMap(({ name, value }) => (name === key && value ? [value] : []));
}
