import type { FastifyInstance, FastifyRequest } from 'fastify';
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { planOfConfigs } from '../../../../admin/plans/config-plans.ts';
import { currentTopic } from '../../../../admin/plans/topic-plans.ts';
import { alterConfigs, type DescribedConfig, describeConfigs } from '../../../../client/resources/configs.ts';
import { listenerBaseName, unitSynonyms } from '../../../../common/config/broker-synonyms.ts';
import type { ConfigKey } from '../../../../common/config/catalogue/key.ts';
import { brokerKeyNames, findBrokerKey, findThrottleKey } from '../../../../common/config/settings.ts';
import {
  describeTopicDefault,
  findTopicKey,
  inMilliseconds,
  rejectUnknownTopicConfigs,
} from '../../../../common/config/topic-keys.ts';
import { unitOf, withoutUnit } from '../../../../common/config/units.ts';
import { ruleOf } from '../../../../common/config/value-rules.ts';
import { didYouMean } from '../../../../common/text/closest-name.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { planIfAsked } from '../../confirmation.ts';
import type { HttpContext } from '../../context.ts';
import { brokerParams, changedConfigs, configChanges, configList } from '../../open-api/configs.ts';
import { documented } from '../../open-api/schemas.ts';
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
      documented({
        operationId: `describe${noun}Configs`,
        summary: `The configs of ${whose}, with explanations`,
        params,
        response: { 200: { description: 'The configs, sorted by name', ...configList } },
      }),
      async (request): Promise<FromSchema<typeof configList>> => ({ configs: await read(request) }),
    );

    app.patch<Route>(
      path,
      documented({
        operationId: `change${noun}Configs`,
        summary: `Change configs of ${whose}`,
        description: 'The changes are atomic. Other configs are not affected.',
        params,
        body: configChanges,
        response: { 200: { description: 'The old and new value of each config', ...changedConfigs } },
      }),
      async (request): Promise<FromSchema<typeof changedConfigs>> => {
        const { configs, preview } = request.body;
        const { level, ...resource } = ownerOf(request.params);
        const changes = Object.entries(configs).map(([name, value]) => ({
          name,
          value: value === null ? null : withoutUnit(String(value), unitOf(name)),
          configOperation: value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET,
        }));
        const before = new Map((await read(request)).map((config) => [config.name, config]));
        for (const { name } of changes) if (!before.has(name)) rejectUnknown(name, level);
        if (level === 'topic') context.systemTopics.rejectConfigChanges(resource.name, changes);

        const results = changes.map(({ name, value }) => {
          const { value: from = null, inherited = null, isSecret = isSecretKey(name) } = before.get(name) ?? {};
          return { name, from, to: isSecret ? null : (value ?? inherited) };
        });
        const { cluster } = context.clientOf(request);
        const planned = await planIfAsked(request.body, async () => {
          const owner = level === 'topic' ? (await currentTopic(cluster, resource.name)).topicId : resource.name;
          return { plan: planOfConfigs(owner, results) };
        });

        await alterConfigs(cluster, resource, changes, { validateOnly: preview });
        return { configs: results, ...(preview && planned), changed: !preview };
      },
    );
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

/**
 * Guesses from its name whether a config is sensitive. This is used for configs that DescribeConfigs did not return.
 */
function isSecretKey(name: string): boolean {
  return name.startsWith('listener.name.') || findBrokerKey(name)?.type === 'PASSWORD';
}

type ConfigView = FromSchema<typeof configList>['configs'][number];
/** The level at which a config is set: for a topic, for one broker, or for all brokers. */
type Level = 'topic' | 'broker' | 'all brokers';

/** Config sources, highest precedence first. */
const SOURCES = new Map<number, ConfigView['source']>([
  [ConfigSource.TOPIC_CONFIG, 'topic'],
  [ConfigSource.DYNAMIC_BROKER_CONFIG, 'broker'],
  [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, 'all brokers'],
  [ConfigSource.STATIC_BROKER_CONFIG, 'file'],
]);

/**
 * Combines the broker's config values with their catalogue entries, sorted by name.
 * @param described the configs, including synonyms. For the `all brokers` level, pass the configs of any one broker,
 * because Kafka lists a cluster-wide default only if it has been set.
 */
function configViews(described: readonly DescribedConfig[], level: Level): ConfigView[] {
  const views = described.map((config) => viewOf(config, level));
  const shown = views.filter(({ isSet, isReadOnly }) => level !== 'all brokers' || isSet || !isReadOnly);
  return shown.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function viewOf(config: DescribedConfig, level: Level): ConfigView {
  const { name, isSensitive: isSecret } = config;
  const of = level === 'topic' ? 'topic' : 'broker';
  const key = of === 'topic' ? findTopicKey(name) : findBrokerKey(name);
  const isForAll = level === 'all brokers';

  const values = config.synonyms
    .map((each) => ({
      source: SOURCES.get(each.source) ?? 'default',
      isOwnName: each.name === name,
      // Convert the value of a synonym that uses another unit, such as `log.retention.hours` for `retention.ms`, to
      // milliseconds.
      value: each.value !== null && unitOf(name) === 'ms' ? inMilliseconds(each.name, each.value) : each.value,
    }))
    .filter(({ source }) => !isForAll || source !== 'broker');

  const [first] = values;
  const isSet = first?.source === level && first.isOwnName;
  const fallback = isSecret ? null : (key?.default ?? (of === 'broker' ? defaultInOtherUnit(name) : null));

  return {
    name,
    value: (isForAll ? null : config.value) ?? first?.value ?? fallback,
    source: first?.source ?? 'default',
    isSet,
    // For some configs, such as `remote.storage.enable`, the broker's default is not reported as a synonym and differs
    // from the default in the catalogue (ADR 0058).
    inherited: values[isSet ? 1 : 0]?.value ?? (isSet || of === 'broker' ? null : config.value) ?? fallback,
    // Kafka reports listener configs as read-only, although they can be changed.
    isReadOnly: isForAll ? !isSet && key?.update !== 'cluster-wide' : !isSet && config.readOnly,
    isSecret,
    hasEffect: !key?.ignored,
    unit: unitOf(name),
    allowed: key === undefined ? null : ruleOf(name, key).allowed,
    choices: key === undefined ? [] : choicesOf(key),
    explanation: key?.description ?? (of === 'broker' ? describeTopicDefault(name) : null) ?? null,
  };
}

/**
 * Derives a config's default from the default of a synonym that uses another unit. For example, the default of
 * `log.retention.ms` comes from `log.retention.hours`.
 */
function defaultInOtherUnit(name: string): string | null {
  const weakest = unitSynonyms(name).at(-1) ?? name;
  const value = findBrokerKey(weakest)?.default ?? null;
  return value === null || unitOf(name) !== 'ms' ? null : inMilliseconds(weakest, value);
}

function choicesOf({ type, valid = '' }: ConfigKey): string[] {
  if (type === 'BOOLEAN') return ['true', 'false'];
  const names = /\[([a-z]\w*(?:, \w+)+)\]$/i.exec(valid)?.[1]?.split(', ') ?? [];
  return type === 'LIST' && names.length === 2 ? [...names, names.join()] : names;
}
