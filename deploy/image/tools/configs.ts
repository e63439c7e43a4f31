/** `kafka-configs`, for one topic, broker, group, user or client ID. */
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { scramMechanism } from '../../../protocol/sasl/scram.ts';
import { alterQuotas } from '../../../src/admin/quotas.ts';
import { removePassword, setPassword } from '../../../src/admin/users.ts';
import { parseAssignment, UsageError } from '../../../src/cli/commands/arguments.ts';
import type { Session } from '../../../src/cli/commands/session.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { listGroups } from '../../../src/client/groups/groups.ts';
import { alterConfigs, type ConfigResource, describeConfigs } from '../../../src/client/resources/configs.ts';
import { CONNECTION, connectionOf, Options, positiveInteger, print, type Tool, whenConnected } from './options.ts';

const TYPES = ['topic', 'broker', 'group', 'user', 'client'] as const;
const ENTITY = [
  'entity-type=',
  'entity-name=',
  'entity-default',
  'broker-defaults',
  ...TYPES.map((type) => `${type}=`),
];
const ACTIONS = { describe: ['all'], alter: ['add-config=', 'delete-config='] };

/** A null name is the default entity of the type. */
interface Entity {
  readonly type: (typeof TYPES)[number];
  readonly name: string | null;
}
/** A null value deletes the key. */
type Change = readonly [key: string, value: string | null];

export const configs: Tool = (args, environment) => {
  const common = [...CONNECTION, ...ENTITY, 'describe', 'alter'];
  const action = new Options(args, [...common, ...ACTIONS.describe, ...ACTIONS.alter]).oneOf(['describe', 'alter']);
  const options = new Options(args, [...common, ...ACTIONS[action]]);
  const entity = entityOf(options);
  const resource = resourceOf(entity);
  if (action === 'describe') {
    if (resource === undefined) throw new UsageError('users and clients cannot be described; see samsa user --help');
    return whenConnected(connectionOf(options), environment, (session) =>
      describe(session, entity, resource, options.has('all')),
    );
  }
  const changes = changesOf(options);
  return whenConnected(connectionOf(options), environment, async (session) => {
    const operations = changes.map(([name, value]) => {
      return { name, value, configOperation: value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET };
    });
    if (resource === undefined) await alterUser(session.cluster, entity, changes);
    else await alterConfigs(session.cluster, resource, operations);
    const { type, name } = entity;
    const what = name === null ? `default config for ${type}s in the cluster` : `config for ${type} ${name}`;
    print(session, `Completed updating ${what}.`);
  });
};

function entityOf(options: Options): Entity {
  const option = options.oneOf(['entity-name', 'entity-default', 'broker-defaults', ...TYPES]);
  if (!option.startsWith('entity-')) options.oneOf([option, 'entity-type']);
  const plural = option.startsWith('entity-') ? options.required('entity-type') : `${option.split('-')[0]}s`;
  const type = TYPES.find((each) => `${each}s` === plural);
  if (type === undefined) throw new UsageError(`--entity-type ${plural} is not supported; see samsa config --help`);
  return { type, name: option.includes('default') ? null : options.required(option) };
}

function resourceOf({ type, name }: Entity): ConfigResource | undefined {
  if (type === 'user' || type === 'client') return undefined;
  if (type === 'broker') return { type: ConfigResourceType.BROKER, name: name ?? '' };
  if (name === null) throw new UsageError(`${type}s have no default entity`);
  return { type: type === 'topic' ? ConfigResourceType.TOPIC : ConfigResourceType.GROUP, name };
}

function changesOf(options: Options): Change[] {
  // Square brackets group a value that contains commas.
  const added = (options.optional('add-config')?.split(/,(?![^[]*\])/) ?? []).map(parseAssignment);
  const deleted = options.all('delete-config').flatMap((keys) => keys.split(','));
  if (added.length + deleted.length === 0) throw new UsageError('--alter needs --add-config or --delete-config');
  return [
    ...added.map(([key, value]): Change => [key.trim(), value.replace(/[[\]]/g, '').trim()]),
    ...deleted.map((key): Change => [key.trim(), null]),
  ];
}

async function alterUser(cluster: Cluster, { type, name }: Entity, changes: readonly Change[]): Promise<void> {
  if (!changes.some(([key]) => scramMechanism(key))) {
    const quotas = changes.map(([key, value]) => [key, value === null ? null : Number(value)] as const);
    if (quotas.some(([, value]) => Number.isNaN(value))) throw new UsageError('a quota must be a number');
    return alterQuotas(cluster, { [type === 'user' ? 'user' : 'client-id']: name }, quotas);
  }
  if (type !== 'user' || name === null || !changes.every(([key]) => scramMechanism(key))) {
    throw new UsageError('SCRAM credentials need a user name, and cannot be changed together with quotas');
  }
  for (const [key, value] of changes) {
    const mechanism = scramMechanism(key)!;
    if (value === null) {
      await removePassword(cluster, name, mechanism);
      continue;
    }
    const [, iterations, password] = /^(?:iterations=(\d+),)?password=(.*)$/.exec(value) ?? [];
    if (password === undefined) throw new UsageError(`expected ${key}=[iterations=N,password=PASSWORD]`);
    const count = iterations === undefined ? undefined : positiveInteger(iterations, 'iterations');
    await setPassword(cluster, name, password, mechanism, count);
  }
}

async function describe(session: Session, { type, name }: Entity, resource: ConfigResource, isAll: boolean) {
  const ofBroker = name === null ? ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG : ConfigSource.DYNAMIC_BROKER_CONFIG;
  const own = type === 'topic' ? ConfigSource.TOPIC_CONFIG : type === 'group' ? ConfigSource.GROUP_CONFIG : ofBroker;
  const entries = await describeConfigs(session.cluster, resource);
  if (type === 'group' && !isAll && !entries.some(({ configSource }) => configSource === own)) {
    const exists = (await listGroups(session.cluster)).some(({ groupId }) => groupId === name);
    if (!exists) return print(session, `Group '${name}' does not exist, and no config is set for it.`);
  }
  const title = `${isAll ? 'All' : 'Dynamic'} configs for ${type} ${name}`;
  print(session, `${name === null ? 'Default configs for brokers in the cluster' : title} are:`);
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (!isAll && entry.configSource !== own) continue;
    const synonyms = entry.synonyms.map((each) => `${sourceName(each.source)}:${each.name}=${each.value}`).join(', ');
    print(session, `  ${entry.name}=${entry.value} sensitive=${entry.isSensitive} synonyms={${synonyms}}`);
  }
}

function sourceName(source: number): string | undefined {
  if (source === ConfigSource.TOPIC_CONFIG) return 'DYNAMIC_TOPIC_CONFIG';
  if (source === ConfigSource.GROUP_CONFIG) return 'DYNAMIC_GROUP_CONFIG';
  return Object.entries(ConfigSource).find(([, code]) => code === source)?.[0];
}
