/** `samsa config`: shows and changes the configuration of topics, brokers, groups and other resources. */

import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { prepareConfigChange } from '../../admin/changes/configs.ts';
import { readConfigViews } from '../../admin/config-views.ts';
import { isError, MissingTopicError } from '../../client/errors.ts';
import { type ConfigChange, type ConfigResource, describeConfigs } from '../../client/resources/configs.ts';
import { parseConfig, UsageError } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { byText } from './output.ts';
import type { Session } from './session.ts';
import { type ForceFlag, protectedTopics } from './system-topics.ts';

/** Resource type names on the command line: the singular forms of `kafka-configs --entity-type`. */
const TYPES: Readonly<Record<string, number>> = {
  topic: ConfigResourceType.TOPIC,
  broker: ConfigResourceType.BROKER,
  'broker-logger': ConfigResourceType.BROKER_LOGGER,
  'client-metrics': ConfigResourceType.CLIENT_METRICS,
  group: ConfigResourceType.GROUP,
};

const SOURCES: Readonly<Record<number, string>> = {
  [ConfigSource.UNKNOWN]: 'unknown',
  [ConfigSource.TOPIC_CONFIG]: 'topic',
  [ConfigSource.DYNAMIC_BROKER_CONFIG]: 'broker',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG]: 'cluster default',
  [ConfigSource.STATIC_BROKER_CONFIG]: 'file',
  [ConfigSource.DEFAULT_CONFIG]: 'default',
  [ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG]: 'broker logger',
  [ConfigSource.CLIENT_METRICS_CONFIG]: 'client metrics',
  [ConfigSource.GROUP_CONFIG]: 'group',
};
const DYNAMIC: number[] = [ConfigSource.DYNAMIC_BROKER_CONFIG, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG];
/**
 * Config sources that mean a value is inherited (from a file, the environment or a default) rather than set on the
 * resource itself.
 */
const NOT_SET = [ConfigSource.UNKNOWN, ...DYNAMIC, ConfigSource.STATIC_BROKER_CONFIG, ConfigSource.DEFAULT_CONFIG];

export function isSetOn(type: number, source: number): boolean {
  // For a broker, both per-broker and cluster-wide dynamic values are treated as explicitly set.
  if (type === ConfigResourceType.BROKER) return DYNAMIC.includes(source);
  return !NOT_SET.includes(source);
}

export function resource(typeText: string, nameText: string): ConfigResource {
  const type = TYPES[typeText];
  if (type === undefined) {
    throw new UsageError(
      `invalid config resource type '${typeText}': expected one of ${Object.keys(TYPES).join(', ')}`,
    );
  }
  const isOfBroker = type === ConfigResourceType.BROKER || type === ConfigResourceType.BROKER_LOGGER;
  if (isOfBroker && nameText !== 'default' && !/^\d+$/.test(nameText)) {
    throw new UsageError(`'${nameText}' is not a broker ID: expected a number, or 'default' for all brokers`);
  }
  return { type, name: type === ConfigResourceType.BROKER && nameText === 'default' ? '' : nameText };
}

/** Returns a `catch` handler that reports an unknown topic with the same error message that the other commands use. */
function rethrowFor({ name }: ConfigResource): (failure: unknown) => never {
  return (failure) => {
    throw isError(failure, 'UNKNOWN_TOPIC_OR_PARTITION') ? new MissingTopicError(name) : failure;
  };
}

export interface GetConfigFlags {
  readonly all?: boolean;
  readonly doc?: boolean;
}

export async function getConfig(
  { cluster, output }: Session,
  typeText: string,
  nameText: string,
  keys: readonly string[],
  flags: GetConfigFlags,
): Promise<void> {
  const wanted = resource(typeText, nameText);
  const options = { keys: keys.length === 0 ? null : keys, documentation: flags.doc === true };
  const entries = await describeConfigs(cluster, wanted, options).catch(rethrowFor(wanted));
  const shown = entries
    .filter(({ configSource }) => flags.all === true || keys.length > 0 || isSetOn(wanted.type, configSource))
    .map((each) => ({ ...each, source: SOURCES[each.configSource] ?? String(each.configSource) }))
    .sort(byText('name'));

  if (output.isJson) {
    output.json(
      shown.map(({ name, value, source, readOnly, documentation }) => ({
        name,
        value,
        source,
        readOnly,
        ...(flags.doc === true ? { documentation } : {}),
      })),
    );
    return;
  }

  if (shown.length === 0) output.line('nothing is set; use --all to show the defaults');
  for (const { name, value, source, isSensitive, documentation } of shown) {
    const text = isSensitive ? '(hidden)' : (value ?? '(none)');
    output.line(`${output.style('cyan', name)}=${text}  ${output.style('dim', `(${source})`)}`);
    if (flags.doc === true && documentation !== null) output.line(`    ${documentation}`);
  }
}

export interface SetConfigFlags extends ChangeFlags, ForceFlag {
  readonly append?: boolean;
  readonly subtract?: boolean;
}

export async function setConfig(
  session: Session,
  typeText: string,
  nameText: string,
  assignments: readonly string[],
  flags: SetConfigFlags,
): Promise<void> {
  if (flags.append === true && flags.subtract === true) {
    throw new UsageError('--append and --subtract are mutually exclusive');
  }
  const configOperation = flags.append
    ? AlterConfigOp.APPEND
    : flags.subtract
      ? AlterConfigOp.SUBTRACT
      : AlterConfigOp.SET;
  const configs = assignments.map(parseConfig).map(([name, value]) => ({ name, value, configOperation }));
  await alter(session, resource(typeText, nameText), configs, flags);
}

export async function unsetConfig(
  session: Session,
  typeText: string,
  nameText: string,
  keys: readonly string[],
  flags: SetConfigFlags,
): Promise<void> {
  const configs = keys.map((name) => ({ name, value: null }));
  await alter(session, resource(typeText, nameText), configs, flags);
}

async function alter(
  session: Session,
  wanted: ConfigResource,
  changes: readonly ConfigChange[],
  flags: SetConfigFlags,
) {
  const { cluster, output } = session;
  if (wanted.type === ConfigResourceType.TOPIC) {
    // With SUBTRACT, the argument lists the items to remove, so the resulting value is unknown.
    const results = changes.map(({ name, value, configOperation }) => ({
      name,
      value: configOperation === AlterConfigOp.SUBTRACT ? null : value,
    }));
    (await protectedTopics(cluster, flags))?.rejectConfigChanges(wanted.name, results);
  }

  const names = changes.map(({ name }) => name);
  const current = await readConfigViews(cluster, wanted).catch(rethrowFor(wanted));
  await runChange(session, flags, {
    prepare: () => prepareConfigChange(cluster, wanted, changes, current),
    report: (_, isApplied) => output.json({ changed: isApplied ? names : [] }),
    done: () => `changed: ${names.join(', ')}`,
  });
}
