import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import type { Cluster } from '../cluster.ts';
import { throwIfFailed } from '../errors.ts';

/**
 * The features that the queried broker supports, sorted by name, with their finalized levels. Level 0 means disabled.
 */
export async function listFeatures(cluster: Cluster) {
  const body = { clientSoftwareName: SOFTWARE_NAME, clientSoftwareVersion: '1' };
  const response = await (await cluster.any()).send(API_VERSIONS, body);
  throwIfFailed(response, 'the features');
  const finalized = new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
  const features = response.supportedFeatures
    .map(({ name, minVersion: min, maxVersion: max }) => ({ feature: name, min, max, level: finalized.get(name) ?? 0 }))
    .sort((a, b) => (a.feature < b.feature ? -1 : 1));
  return { features, epoch: response.finalizedFeaturesEpoch };
}
