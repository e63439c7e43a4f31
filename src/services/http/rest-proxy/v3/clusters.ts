/** REST Proxy v3 routes under `/v3/clusters`, which describe this broker's cluster and the brokers in it. */
import type { FastifyInstance } from 'fastify';
import type { HttpContext } from '../../context.ts';
import { type AddRoute, type Resource, Scope } from './scope.ts';

export function clusterRoutes(app: FastifyInstance, route: AddRoute, context: HttpContext): void {
  app.get('/v3/clusters', async (request) => {
    const scope = await Scope.of(context, request);
    return scope.clusters(clusterIn(scope));
  });
  route('GET', '', clusterIn);
  route('GET', '/brokers', (scope) => scope.list('KafkaBroker', ['brokers'], brokersIn(scope)));
  route('GET', '/brokers/:broker', (scope) =>
    brokersIn(scope).find((broker) => String(broker.broker_id) === scope.params.broker),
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
