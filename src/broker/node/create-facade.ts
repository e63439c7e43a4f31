/** Adapts a running node to the interface in `facade.ts`. This module is loaded only when a service starts. */
import { abortAbandoned } from '../../client/transactions/abandoned-transactions.ts';
import { memoize } from '../../common/collections/get-or-insert.ts';
import type { Settings } from '../../common/config/settings.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { buildBrokerConfig } from '../config/broker-config-builder.ts';
import { httpAuthentication } from '../config/security/http-authentication.ts';
import { connectionLimits, quotaWindows } from '../effective-config/component-options.ts';
import { levelsOfRelease } from '../metadata/releases.ts';
import { httpLogins } from '../security/sasl/mechanisms.ts';
import { MetadataCredentials } from '../security/sasl/scram-credentials.ts';
import type { Broker } from './broker.ts';
import type { ControllerNode } from './controller-node.ts';
import type { BrokerFacade, NodeFacade } from './facade.ts';

export function createFacade(node: Broker, config: BrokerConfig): BrokerFacade;
export function createFacade(node: Broker | ControllerNode, config: BrokerConfig): NodeFacade;
export function createFacade(node: Broker | ControllerNode, config: BrokerConfig): NodeFacade | BrokerFacade {
  const authenticationOf = memoize((current: Settings) => httpAuthentication(config.settings, config, current));
  const facade: NodeFacade = {
    timeBudget: node.timeBudget,
    executor: node.executor,
    sandbox: node.sandbox,
    settings: () => node.settings,
    addReconfigurable: (component) => node.addReconfigurable(component),
    metrics: () => node.metrics(),
    problems: () => node.problems(),
    whyNotReady: () => node.whyNotReady(),
    httpAuthentication: (settings = node.settings) => authenticationOf(settings),
    httpLogins({ mechanisms }, ports) {
      const { random } = node.credentials;
      const credentials = new MetadataCredentials(node.credentials);
      return httpLogins(mechanisms, { ...ports, credentials, random });
    },
    authorize(route, requester, operation, resourceType, name) {
      const decision = node.authorizer?.decide(requester, operation, resourceType, name);
      if (decision === undefined || decision.isAllowed) return true;
      node.audit?.refusedRoute(route, requester, decision);
      return false;
    },
    hasSameAcls: (...sender) => node.authorizer?.hasSameAcls(...sender) ?? true,
    trackCertificate: (listener, pem) => node.certificates.track(listener, pem),
    quotaWindows: quotaWindows(config).windows,
    connectionLimits: (settings) =>
      connectionLimits(settings === config.settings ? config : buildBrokerConfig(settings, config.clusterId)),
    connectionThrottleMs: (ip) => ('quotas' in node ? node.quotas.connectionThrottleMs(ip) : 0),
  };
  if (!('localClient' in node)) return facade;

  return {
    ...facade,
    clusterId: node.clusterId,
    advertisedListeners: node.advertisedListeners,
    localClient: (options) => node.localClient(options),
    idempotencyTopic: node.idempotencyTopic,
    clusterMetrics: () => node.clusterMetrics(),
    async abortTransactions(isAbandoned) {
      if (!node.credentials.image().topicsByName.has(TRANSACTION_STATE_TOPIC)) return;
      await node.withClient((cluster) => cluster.retrying(() => abortAbandoned(cluster, isAbandoned)));
    },
    quotaUsage: () => node.quotas.usage(),
    watchActivity: () => node.watchActivity(),
    report: (name, read) => node.report(name, read),
    watchLimit: (name, read) => node.limits.watch(name, read),
    schemaLookedUp: (schemaId, isFound) => node.diagnostics.schemaLookedUp(schemaId, isFound),
    levelsOfRelease,
  };
}
