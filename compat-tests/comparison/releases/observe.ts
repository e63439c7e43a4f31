/** Reads what a client can observe of a broker's release: its APIs, its features, and its config names and defaults. */
import assert from 'node:assert/strict';
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import type { ReleaseTable } from '../../../src/embedded/releases/release-table.ts';
import type { Requester } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';

const API_VERSIONS = 18;
const TOPIC = 'defaults';

export async function observe(request: Requester): Promise<Omit<ReleaseTable, 'release'>> {
  const { apiKeys } = await request('ApiVersions', 0, {});
  const version = apiKeys.find(({ apiKey }) => apiKey === API_VERSIONS)!.maxVersion;
  const software = { clientSoftwareName: 'observer', clientSoftwareVersion: '1' };
  const { supportedFeatures, finalizedFeatures } = await request('ApiVersions', version, software);

  await request('CreateTopics', 5, { topics: [{ name: TOPIC, numPartitions: 1, replicationFactor: 1 }] });
  await until('the topic', async () => (await defaultsOf(request, ConfigResourceType.TOPIC, TOPIC)).length > 0);
  const topicConfigs = await defaultsOf(request, ConfigResourceType.TOPIC, TOPIC);
  const brokerConfigs = await defaultsOf(request, ConfigResourceType.BROKER, '1');
  assert.ok(brokerConfigs.length > 0, 'the broker has not described its configs');

  return {
    apis: Object.fromEntries(apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]])),
    supportedFeatures: sorted(supportedFeatures.map((each) => [each.name, [each.minVersion, each.maxVersion]])),
    finalizedFeatures: sorted(finalizedFeatures.map((each) => [each.name, each.maxVersionLevel])),
    topicConfigs: sorted(topicConfigs),
    groupConfigs: sorted(await defaultsOf(request, ConfigResourceType.GROUP, 'defaults')),
    brokerConfigs: sorted(brokerConfigs),
  };
}

/** The default of each config, whatever the harness has set. Empty if the broker does not know the resource. */
async function defaultsOf(request: Requester, resourceType: number, resourceName: string) {
  const resources = [{ resourceType, resourceName, configurationKeys: null }];
  const { results } = await request('DescribeConfigs', 4, { resources, includeSynonyms: true });
  // A broker also lists the unknown keys that are set, as secrets of the type 0.
  const known = results[0]!.configs.filter(({ configType, isSensitive }) => configType !== 0 || !isSensitive);
  return known.map(({ name, value, configSource, synonyms }): [string, string | null] => {
    if (configSource === ConfigSource.DEFAULT_CONFIG) return [name, value];
    const fallback = synonyms.find((each) => each.name === name && each.source === ConfigSource.DEFAULT_CONFIG);
    return [name, resourceType === ConfigResourceType.BROKER ? (fallback?.value ?? null) : value];
  });
}

function sorted<T>(entries: [string, T][]): Record<string, T> {
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}
