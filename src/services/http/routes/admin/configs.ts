/** Topic and broker config routes. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { AlterConfigOp, ConfigResourceType } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { alterConfigs, describeConfigs } from '../../../../client/configs.ts';
import { didYouMean } from '../../../../common/collections/closest-name.ts';
import { listenerBaseName } from '../../../../common/config/broker-synonyms.ts';
import { brokerKeyNames, findBrokerKey, findThrottleKey } from '../../../../common/config/settings.ts';
import { rejectUnknownTopicConfigs } from '../../../../common/config/topic-keys.ts';
import { unitOf, withoutUnit } from '../../../../common/config/units.ts';
import { type ConfigView, configViews, type Level } from '../../config-views.ts';
import type { HttpContext } from '../../context.ts';
import { brokerParams, changedConfigs, configChanges, configList } from '../../open-api/configs.ts';
import type { FromSchema } from '../../open-api/from-schema.ts';
import { failures } from '../../open-api/schemas.ts';
import { topicParams } from '../../open-api/topics.ts';

interface Route {
  Params: { readonly name?: string; readonly id?: string };
  Body: FromSchema<typeof configChanges>;
}

const OWNERS = [
  { path: '/topics/:name/configs', params: topicParams, noun: 'Topic', whose: 'a topic' },
  { path: '/cluster/brokers/:id/configs', params: brokerParams, noun: 'Broker', whose: 'a broker, or of all brokers' },
] as const;

export function configRoutes(app: FastifyInstance, context: HttpContext): void {
  const read = async (request: FastifyRequest<Pick<Route, 'Params'>>): Promise<ConfigView[]> => {
    const { level, type, name } = ownerOf(request.params);
    const resource = { type, name: level === 'all brokers' ? String(context.config.nodeId) : name };
    const { cluster } = context.clientOf(request);
    if (level === 'broker' && !(await cluster.metadata([])).brokers.some(({ nodeId }) => nodeId === Number(name))) {
      throw new KafkaError('RESOURCE_NOT_FOUND', `the cluster has no live broker ${name}`);
    }
    return configViews(await describeConfigs(cluster, resource), level);
  };

  for (const { path, params, noun, whose } of OWNERS) {
    app.get<Pick<Route, 'Params'>>(
      path,
      {
        schema: {
          operationId: `describe${noun}Configs`,
          summary: `The configs of ${whose}, with explanations`,
          params,
          response: { 200: { description: 'By name', ...configList }, ...failures },
        },
      },
      async (request): Promise<FromSchema<typeof configList>> => ({ configs: await read(request) }),
    );

    app.patch<Route>(
      path,
      {
        schema: {
          operationId: `change${noun}Configs`,
          summary: `Change configs of ${whose}`,
          description: 'The changes are atomic. Other configs are not affected.',
          params,
          body: configChanges,
          response: { 200: { description: 'The values before and after', ...changedConfigs }, ...failures },
        },
      },
      async (request): Promise<FromSchema<typeof changedConfigs>> => {
        const { configs, preview = false } = request.body;
        const { level, ...resource } = ownerOf(request.params);
        const changes = Object.entries(configs).map(([name, value]) => ({
          name,
          value: value === null ? null : withoutUnit(String(value), unitOf(name)),
          configOperation: value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET,
        }));
        const before = new Map((await read(request)).map((config) => [config.name, config]));
        for (const { name } of changes) if (!before.has(name)) rejectUnknown(name, level);
        if (level === 'topic') context.systemTopics.rejectConfigChanges(resource.name, changes);
        await alterConfigs(context.clientOf(request).cluster, resource, changes, { validateOnly: preview });
        const results = changes.map(({ name, value }) => {
          const { value: from = null, inherited = null, isSecret = isSecretKey(name) } = before.get(name) ?? {};
          return { name, from, to: isSecret ? null : (value ?? inherited) };
        });
        return { configs: results, changed: !preview };
      },
    );
  }
}

function ownerOf({ name, id = '' }: Route['Params']): { level: Level; type: number; name: string } {
  if (name !== undefined) return { level: 'topic', type: ConfigResourceType.TOPIC, name };
  const type = ConfigResourceType.BROKER;
  return id === 'default' ? { level: 'all brokers', type, name: '' } : { level: 'broker', type, name: id };
}

/** Kafka would store a misspelled broker config, assuming that it belongs to a plugin. */
function rejectUnknown(name: string, level: Level): void {
  if (level === 'topic') {
    rejectUnknownTopicConfigs({ [name]: '' });
  } else if ((findBrokerKey(name) ?? findThrottleKey(name) ?? listenerBaseName(name) ?? null) === null) {
    throw new KafkaError('INVALID_CONFIG', `Unknown broker config name: ${name}.${didYouMean(name, brokerKeyNames())}`);
  }
}

/** Fallback for keys that DescribeConfigs did not return. */
function isSecretKey(name: string): boolean {
  return name.startsWith('listener.name.') || findBrokerKey(name)?.type === 'PASSWORD';
}
