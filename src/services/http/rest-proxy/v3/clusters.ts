/** REST Proxy v3 routes under `/v3/clusters`, which describe this broker's cluster and the brokers in it. */
import type { FastifyInstance } from 'fastify';
import type { HttpContext } from '../../context.ts';
import type { Resource } from './resource.ts';
import { type ClusterParams, Scope } from './scope.ts';

export function clusterRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get('/v3/clusters', async (request) => {
    const scope = await Scope.of(context, request);
    return scope.clusters(clusterIn(scope));
  });
  app.get<{ Params: ClusterParams }>('/v3/clusters/:cluster', async (request) =>
    clusterIn(await Scope.of(context, request)),
  );
  app.get<{ Params: ClusterParams }>('/v3/clusters/:cluster/brokers', async (request) => {
    const scope = await Scope.of(context, request);
    return scope.list('KafkaBroker', ['brokers'], brokersIn(scope));
  });
  app.get<{ Params: ClusterParams & { broker: string } }>('/v3/clusters/:cluster/brokers/:broker', async (request) =>
    brokersIn(await Scope.of(context, request)).find((broker) => String(broker.broker_id) === request.params.broker),
  );
}

function clusterIn(scope: Scope): Resource {
  const { controllerId } = scope.metadata;
  return scope.resource('KafkaCluster', [], {
    ...(controllerId < 0 ? {} : { controller: scope.related('brokers', controllerId) }),
    acls: scope.related('acls'),
    brokers: scope.related('brokers'),
    broker_configs: scope.related('broker-configs'),
    consumer_groups: scope.related('consumer-groups'),
    topics: scope.related('topics'),
    partition_reassignments: scope.related('topics', '-', 'partitions', '-', 'reassignment'),
  });
}

function brokersIn(scope: Scope): Resource[] {
  return scope.metadata.brokers.map(({ nodeId, host, port, rack }) => {
    const path = ['brokers', nodeId];
    return scope.resource('KafkaBroker', path, {
      broker_id: nodeId,
      host,
      port,
      rack,
      configs: scope.related(...path, 'configs'),
      partition_replicas: scope.related(...path, 'partition-replicas'),
    });
  });
}
