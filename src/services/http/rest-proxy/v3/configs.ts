/** REST Proxy v3 routes for topic and broker configs. */
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../../../protocol/constants.ts';
import { alterConfigs, type ConfigChange, describeConfigs } from '../../../../client/resources/configs.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import type { HttpContext } from '../../context.ts';
import { objectOf } from '../../open-api/schemas.ts';
import { RestError } from '../rest-error.ts';
import { badRequest } from './rest-error.ts';
import type { AddRoute, Json, Params, Scope } from './scope.ts';

/** The names of Kafka's `ConfigSource` values, indexed by their numeric code. */
const SOURCES = [
  'UNKNOWN',
  'DYNAMIC_TOPIC_CONFIG',
  'DYNAMIC_BROKER_CONFIG',
  'DYNAMIC_DEFAULT_BROKER_CONFIG',
  'STATIC_BROKER_CONFIG',
  'DEFAULT_CONFIG',
  'DYNAMIC_BROKER_LOGGER_CONFIG',
];

/** The schema of a single config change, which may be sent on its own or as part of a batch. */
const change = {
  type: 'object',
  properties: { name: { type: 'string' }, value: { type: ['string', 'number', 'boolean', 'null'] }, operation: {} },
} as const;
/**
 * The maximum number of config changes per request, which is more than the number of configs that any resource has. A
 * limit is needed because brokers accept unknown config names, and the controller applies all changes in one event loop
 * iteration.
 */
const MAX_CHANGES = 1000;
const changes = objectOf({ data: { type: 'array', maxItems: MAX_CHANGES, items: { ...change, required: ['name'] } } });

/**
 * Describes a type of resource that has configs, including its URL path and how a resource of that type is identified.
 */
interface Owner {
  readonly kind: string;
  readonly route: string;
  readonly resourceType: number;
  readonly resourceName: (params: Params) => string;
  readonly path: (params: Params) => readonly string[];
  readonly fields: (params: Params) => Json;
}

const OWNERS: readonly Owner[] = [
  {
    kind: 'KafkaTopicConfig',
    route: '/topics/:topic/configs',
    resourceType: ConfigResourceType.TOPIC,
    resourceName: ({ topic }) => topic,
    path: ({ topic }) => ['topics', topic, 'configs'],
    fields: ({ topic }) => ({ topic_name: topic }),
  },
  {
    kind: 'KafkaBrokerConfig',
    route: '/brokers/:broker/configs',
    resourceType: ConfigResourceType.BROKER,
    resourceName: ({ broker }) => broker,
    path: ({ broker }) => ['brokers', broker, 'configs'],
    fields: ({ broker }) => ({ broker_id: Number(broker) }),
  },
  {
    kind: 'KafkaClusterConfig',
    route: '/broker-configs',
    resourceType: ConfigResourceType.BROKER,
    resourceName: () => '',
    path: () => ['broker-configs'],
    fields: () => ({ config_type: 'BROKER' }),
  },
];

export function configRoutes(route: AddRoute, context: HttpContext): void {
  for (const owner of OWNERS) {
    const read = async (scope: Scope) => {
      const { params } = scope;
      const path = owner.path(params);
      const configs = await describeConfigs(scope.client.cluster, resourceOf(owner, params));
      const data = configs.map((config) =>
        scope.resource(owner.kind, [...path, config.name], {
          ...owner.fields(params),
          name: config.name,
          value: config.isSensitive ? null : config.value,
          is_default: config.configSource === ConfigSource.DEFAULT_CONFIG,
          is_read_only: config.readOnly,
          is_sensitive: config.isSensitive,
          source: SOURCES[config.configSource] ?? 'UNKNOWN',
          synonyms: config.synonyms.map(({ name, value, source }) => ({ name, value, source: SOURCES[source] })),
        }),
      );
      return scope.list(owner.kind, path, data);
    };
    const alter = async ({ client, params }: Scope, changes: readonly ConfigChange[]) => {
      const resource = resourceOf(owner, params);
      if (resource.type === ConfigResourceType.TOPIC) context.systemTopics.rejectConfigChanges(resource.name, changes);
      await alterConfigs(client.cluster, resource, changes);
    };

    route('GET', owner.route, read);
    route('GET', `${owner.route}/:config`, async (scope) => {
      const { data } = await read(scope);
      const found = data.find(({ name }: Json) => name === scope.params.config);
      if (found === undefined) throw new RestError(404, `this resource has no config ${scope.params.config}`);
      return found;
    });
    route('PUT', { path: `${owner.route}/:config`, body: change }, async (scope, request, reply) => {
      await alter(scope, [changeOf({ name: scope.params.config, value: request.body.value })]);
      reply.status(204);
    });
    route('DELETE', `${owner.route}/:config`, async (scope, _request, reply) => {
      await alter(scope, [changeOf({ name: scope.params.config, operation: 'DELETE' })]);
      reply.status(204);
    });
    route('POST', { path: `${owner.route}::alter`, body: changes }, async (scope, request, reply) => {
      await alter(scope, request.body.data.map(changeOf));
      reply.status(204);
    });
  }
}

function resourceOf({ resourceType: type, resourceName }: Owner, params: Params) {
  return { type, name: resourceName(params) };
}

function changeOf({ name, value, operation }: FromSchema<typeof changes>['data'][number]): ConfigChange {
  if (operation === 'DELETE') return { name, value: null, configOperation: AlterConfigOp.DELETE };
  if (value === null || value === undefined) throw badRequest(`${name} must have a value`);
  return { name, value: String(value), configOperation: AlterConfigOp.SET };
}
