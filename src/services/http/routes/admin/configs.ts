import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ConfigResourceType } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { prepareConfigChange } from '../../../../admin/changes/configs.ts';
import { type ConfigView, type Level, readConfigViews } from '../../../../admin/config-views.ts';
import { listenerBaseName } from '../../../../common/config/broker-synonyms.ts';
import { brokerKeyNames, findBrokerKey, findThrottleKey } from '../../../../common/config/settings.ts';
import { rejectUnknownTopicConfigs } from '../../../../common/config/topic-keys.ts';
import { didYouMean } from '../../../../common/text/closest-name.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import { brokerParams, changedConfigs, configChanges, configList } from '../../open-api/configs.ts';
import { topicParams } from '../../open-api/topics.ts';
import { route } from '../../route.ts';
import { configChangesOf } from './operation-support.ts';

interface Route {
  Params: { readonly name?: string; readonly id?: string };
}

const OWNERS = [
  { path: '/topics/:name/configs', params: topicParams, noun: 'Topic', whose: 'a topic' },
  { path: '/cluster/brokers/:id/configs', params: brokerParams, noun: 'Broker', whose: 'a broker, or of all brokers' },
] as const;

export function configRoutes(app: FastifyInstance, context: HttpContext): void {
  const read = async (request: FastifyRequest<Route>): Promise<ConfigView[]> => {
    const { level, type, name } = ownerOf(request.params);
    const { cluster } = context.clientOf(request);
    if (level === 'broker' && !(await cluster.metadata([])).brokers.some(({ nodeId }) => nodeId === Number(name))) {
      throw new KafkaError('RESOURCE_NOT_FOUND', `the cluster has no live broker ${name}`);
    }
    return readConfigViews(cluster, { type, name }, context.config.nodeId);
  };

  for (const { path, params, noun, whose } of OWNERS) {
    route(app, `GET ${path}`, {
      operationId: `describe${noun}Configs`,
      summary: `The configs of ${whose}, with explanations`,
      params,
      response: { 200: { description: 'The configs, sorted by name', ...configList } },
      handle: async (request) => ({ configs: await read(request) }),
    });

    changeRoute(app, context, `PATCH ${path}`, {
      operationId: `change${noun}Configs`,
      summary: `Change configs of ${whose}`,
      description: 'The changes are atomic. Other configs are not affected.',
      params,
      body: configChanges,
      response: { 200: { description: 'The old and new value of each config', ...changedConfigs } },
      async prepare(cluster, request) {
        const { level, ...resource } = ownerOf(request.params);
        const changes = configChangesOf(request.body.configs);
        const current = await read(request);
        const known = new Set(current.map(({ name }) => name));
        for (const { name } of changes) if (!known.has(name)) rejectUnknown(name, level);
        if (level === 'topic') context.systemTopics.rejectConfigChanges(resource.name, changes);
        return prepareConfigChange(cluster, resource, changes, current);
      },
    });
  }
}

function ownerOf({ name, id = '' }: Route['Params']): { level: Level; type: number; name: string } {
  if (name !== undefined) return { level: 'topic', type: ConfigResourceType.TOPIC, name };
  const type = ConfigResourceType.BROKER;
  return id === 'default' ? { level: 'all brokers', type, name: '' } : { level: 'broker', type, name: id };
}

/**
 * Rejects unknown config names. Without this check, a misspelled broker config would be stored, because Kafka assumes
 * that an unknown name belongs to a plugin.
 */
function rejectUnknown(name: string, level: Level): void {
  if (level === 'topic') {
    rejectUnknownTopicConfigs({ [name]: '' });
  } else if ((findBrokerKey(name) ?? findThrottleKey(name) ?? listenerBaseName(name) ?? null) === null) {
    throw new KafkaError('INVALID_CONFIG', `Brokers have no config '${name}'.${didYouMean(name, brokerKeyNames())}`);
  }
}
