import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { API_VERSIONS, type apiVersionsResponse } from '../../../protocol/schema/18-api-versions.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { ALTER_CONFIGS } from '../../../protocol/schema/33-alter-configs.ts';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../protocol/schema/44-incremental-alter-configs.ts';
import { UPDATE_FEATURES } from '../../../protocol/schema/57-update-features.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { SHARE_FETCH } from '../../../protocol/schema/78-share-fetch.ts';
import { SHARE_ACKNOWLEDGE } from '../../../protocol/schema/79-share-acknowledge.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../../protocol/schema/88-streams-group-heartbeat.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { type InterceptedRequest, NewerApiVersions } from '../../broker/dispatch/dispatcher.ts';
import type { ObservedRequest } from '../../broker/dispatch/observation.ts';
import { apiName } from '../../broker/dispatch/request-stats.ts';
import { CloseConnection } from '../../broker/handlers/handler.ts';
import { featuresFor } from '../../broker/handlers/shared/supported-features.ts';
import { GROUP_VERSION, METADATA_VERSION, SHARE_VERSION, STREAMS_VERSION } from '../../broker/metadata/features.ts';
import { isLocal } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { OWN_CLIENT_ID } from '../link.ts';
import { ReleaseConfigs } from './release-configs.ts';
import { addedIn, NEWEST, type ReleaseTable, tableOf, versionOf } from './release-table.ts';
import { refuseWrites } from './release-writes.ts';
import { type Lack, UnmetNeeds } from './unmet-needs.ts';

type ApiVersions = Encodable<typeof apiVersionsResponse>;

const GROUP_PROTOCOLS = [
  { api: CONSUMER_GROUP_HEARTBEAT, feature: GROUP_VERSION, what: 'group.protocol=consumer' },
  { api: SHARE_GROUP_HEARTBEAT, feature: SHARE_VERSION, what: 'share groups' },
  { api: STREAMS_GROUP_HEARTBEAT, feature: STREAMS_VERSION, what: 'group.protocol=streams' },
].map(({ api: [{ apiKey }], feature, what }) => ({
  apiKey: apiKey!,
  feature,
  lack: { what, addedIn: addedIn(({ finalizedFeatures }) => feature in finalizedFeatures) },
}));

/** Makes a test broker or cluster appear to its clients as a release of Apache Kafka. */
export class KafkaRelease {
  readonly version: string;
  /** The feature levels of a new cluster, with metadata.version first. */
  readonly features: ReadonlyMap<string, number>;
  readonly configs: ReleaseConfigs;
  readonly needs: UnmetNeeds;
  readonly #table: ReleaseTable;

  /**
   * Throws `ConfigError` for an unknown version.
   * @param configs the user's broker configs
   * @param clock real time
   */
  constructor(version: unknown, configs: object, clock: Clock) {
    const table = tableOf(version);
    const missing = GROUP_PROTOCOLS.filter(({ feature }) => !(feature in table.finalizedFeatures)).map(
      ({ lack }) => lack,
    );
    this.#table = table;
    this.version = versionOf(table);
    this.features = new Map([[METADATA_VERSION, 0], ...Object.entries(table.finalizedFeatures)]);
    this.configs = new ReleaseConfigs(table, configs);
    this.needs = new UnmetNeeds(this.version, missing, clock);
  }

  /** Refuses what the release would refuse. See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): undefined {
    const { observed, broker, around } = intercepted;
    if (!isSamsa(observed)) {
      this.#checkVersion(observed);
      this.needs.watch(observed);
      // The handler of ApiVersions is synchronous.
      if (observed.is(API_VERSIONS)) {
        around((request, handle) => this.#offered(handle(request) as ApiVersions, observed.context.apiVersion));
      }
    }

    this.#checkProtocol(observed, broker.image().features);
    this.#checkFeatureLevels(observed);
    this.#noteConfigs(observed);

    // The test's own helpers only provide input. Samsa's queue client is part of the application.
    const { clientId, brokerClaim } = observed.context;
    if (clientId === OWN_CLIENT_ID || brokerClaim !== null) return;
    refuseWrites(intercepted, this.#table);
    ignoreQueueTags(observed);
  }

  #checkVersion(observed: ObservedRequest): void {
    const { apiKey, name } = observed.api.request;
    const { apiVersion } = observed.context;
    const newestIn = ({ apis }: ReleaseTable): number => apis[apiKey!]?.[1] ?? -1;
    const newest = newestIn(this.#table);
    if (apiVersion <= newest || newestIn(NEWEST) < 0) return;
    // This is how clients negotiate, and not a mistake.
    if (observed.is(API_VERSIONS)) throw new NewerApiVersions(newest);

    const what = `version ${apiVersion} of ${apiName(name)}`;
    const lack = { what, addedIn: addedIn((table) => newestIn(table) >= apiVersion) };
    throw new CloseConnection(this.#refuse(observed, lack));
  }

  /** The level comes from the cluster, because a test can enable a feature that its release has as a preview. */
  #checkProtocol(observed: ObservedRequest, levels: ReadonlyMap<string, number>): void {
    const protocol = GROUP_PROTOCOLS.find(({ apiKey }) => apiKey === observed.api.request.apiKey);
    if (protocol === undefined || this.features.has(protocol.feature) || levels.get(protocol.feature)) return;
    throw new KafkaError('UNSUPPORTED_VERSION', this.#refuse(observed, protocol.lack));
  }

  #checkFeatureLevels(observed: ObservedRequest): void {
    if (!observed.is(UPDATE_FEATURES)) return;
    for (const { feature, maxVersionLevel: level } of observed.request.featureUpdates) {
      const supports = ({ supportedFeatures }: ReleaseTable) => level <= (supportedFeatures[feature]?.[1] ?? 0);
      if (supports(this.#table) || !supports(NEWEST)) continue;
      const lack = { what: `${feature}=${level}`, addedIn: addedIn(supports) };
      throw new KafkaError('INVALID_UPDATE_VERSION', this.#refuse(observed, lack));
    }
  }

  /** Only records the need. The controller refuses each resource separately, through `configs`. */
  #noteConfigs(observed: ObservedRequest): void {
    for (const { resourceType, configs } of configChanges(observed)) {
      for (const { name } of resourceType === ConfigResourceType.BROKER ? [] : configs) {
        const version = this.configs.addedIn(resourceType, name);
        if (version !== undefined) this.needs.refused(observed, { what: `the config ${name}`, addedIn: version });
      }
    }
  }

  /** Records the need, and returns an error message. */
  #refuse(observed: ObservedRequest, lack: Lack): string {
    this.needs.refused(observed, lack);
    return `Kafka ${this.version} lacks ${lack.what}, which Kafka ${lack.addedIn} added`;
  }

  #offered(response: ApiVersions, apiVersion: number): ApiVersions {
    const { apis, supportedFeatures } = this.#table;
    const apiKeys = response.apiKeys?.flatMap(({ apiKey = -1, minVersion = 0, maxVersion = 0 }) => {
      if (!(apiKey in NEWEST.apis)) return [{ apiKey, minVersion, maxVersion }];
      const [low = 0, high = -1] = apis[apiKey] ?? [];
      const common = { apiKey, minVersion: Math.max(minVersion, low), maxVersion: Math.min(maxVersion, high) };
      return common.minVersion <= common.maxVersion ? [common] : [];
    });
    if (response.finalizedFeatures === undefined) return apiKeys === undefined ? response : { ...response, apiKeys };

    return {
      ...response,
      apiKeys: apiKeys ?? [],
      supportedFeatures: featuresFor(apiVersion).flatMap(({ name }) => {
        const [minVersion = 0, maxVersion] = supportedFeatures[name] ?? [];
        return maxVersion === undefined ? [] : [{ name, minVersion, maxVersion }];
      }),
      finalizedFeatures: response.finalizedFeatures.filter(({ name = '' }) => name in supportedFeatures),
    };
  }
}

/** Brokers, the HTTP API and Samsa's own clients keep all API versions, so that they work in every release. */
function isSamsa(observed: ObservedRequest): boolean {
  const { session } = observed.context;
  const software = observed.is(API_VERSIONS) ? observed.request.clientSoftwareName : session.softwareName;
  return software === SOFTWARE_NAME || isLocal(observed.connection);
}

/** Kafka ignores the tagged fields with which a worker prefetches jobs, returns unused ones, and explains or retries a failure. */
function ignoreQueueTags(observed: ObservedRequest): void {
  if (observed.is(SHARE_FETCH)) observed.request.prefetchRecords = 0;
  if (!observed.is(SHARE_ACKNOWLEDGE)) return;
  for (const { acknowledgementBatches } of observed.request.topics.flatMap(({ partitions }) => partitions)) {
    for (const batch of acknowledgementBatches) {
      Object.assign(batch, { isUnused: false, errorMessage: null, retry: null });
    }
  }
}

interface ConfigChange {
  readonly resourceType: number;
  readonly configs: readonly { readonly name: string }[];
}

function configChanges(observed: ObservedRequest): readonly ConfigChange[] {
  if (observed.is(ALTER_CONFIGS) || observed.is(INCREMENTAL_ALTER_CONFIGS)) return observed.request.resources;
  if (!observed.is(CREATE_TOPICS)) return [];
  return observed.request.topics.map(({ configs }) => ({ resourceType: ConfigResourceType.TOPIC, configs }));
}
