/**
 * Logic shared by AlterConfigs and IncrementalAlterConfigs: broker-side validation before forwarding to the controller
 * (`ConfigAdminManager.preprocess`), and returning results in request order.
 */

import { AclOperation, clusterForbidden } from '../../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../../protocol/constants.ts';
import { ErrorCode, errorName, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { DEAD_LETTER_TOPIC } from '../../../../protocol/samsa/queues.ts';
import type { ALTER_CONFIGS } from '../../../../protocol/schema/33-alter-configs.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import { isMirrorKey } from '../../../common/config/mirror-keys.ts';
import { hasSafeguard, offSwitch } from '../../../common/config/safeguards.ts';
import { findBrokerKey } from '../../../common/config/settings.ts';
import { isPortableConfig } from '../../../common/config/topic-keys.ts';
import type { PatternMatcher } from '../../../common/patterns/pattern-matcher.ts';
import { abridged, someOf } from '../../../common/text/wording.ts';
import { validateMatchPatterns } from '../../config/client-metrics-config.ts';
import type { Decision } from '../../metadata/control/decision.ts';
import { mirrorConflict } from '../../metadata/control/mirror-control.ts';
import type { AlteredConfigs } from '../../metadata/controller-requests.ts';
import { checkConfigAccess, mayDoToCluster, mayDoToTopic } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { matcherFor } from './client-patterns.ts';
import { errorResult } from './error-result.ts';

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly {
    readonly name: string;
    readonly value: string | null;
    readonly configOperation?: number;
  }[];
}

export interface Alteration<R extends Resource> {
  /** Changes log levels, or throws `KafkaError`. Undefined if the API does not support loggers. */
  readonly alterLoggers?: (resource: R) => void;
  /** Whether a config entry may have a null value, as it may in a DELETE operation. */
  readonly mayBeNull: (config: R['configs'][number]) => boolean;
  /** Runs the controller's validation on this broker without applying the change. */
  readonly check: (resource: R) => Decision<readonly AlteredConfigs[]>;
  readonly submit: (resources: readonly R[]) => Promise<readonly AlteredConfigs[]>;
}

const LISTENER_SSL = /^listener\.name\.[^.]+\.ssl\./;
/**
 * Matches the configs that can trigger partition reassignments. Changing one of them also requires the permission that
 * AlterPartitionReassignments needs.
 */
const BALANCING = /^samsa\.(?:auto\.)?balance\b/;
const SETTING: ReadonlySet<number> = new Set([AlterConfigOp.SET, AlterConfigOp.DELETE]);
/** The resource types whose configs are stored by the controller. */
const KEPT_TYPES: ReadonlySet<number> = new Set([
  ConfigResourceType.TOPIC,
  ConfigResourceType.BROKER,
  ConfigResourceType.CLIENT_METRICS,
  ConfigResourceType.GROUP,
]);

export async function alterResources<R extends Resource>(
  resources: readonly R[],
  context: RequestContext,
  broker: Pick<BrokerContext, 'authorizer' | 'checkListenerConfigs' | 'config' | 'image' | 'listenerType' | 'sandbox'>,
  alteration: Alteration<R>,
) {
  const settled = new Map<R, KafkaError | null>();
  const times = new Map<string, number>();
  for (const resource of resources) times.set(key(resource), (times.get(key(resource)) ?? 0) + 1);

  for (const resource of resources) {
    const isDuplicate = times.get(key(resource))! > 1;
    const outcome = preprocess(resource, isDuplicate, context, broker, alteration);
    if (outcome !== undefined) settled.set(resource, outcome);
    else if (resource.resourceType === ConfigResourceType.BROKER && broker.listenerType === 'broker') {
      // Validate locally, because the controller does not know this broker's other configs.
      const [checked] = alteration.check(resource).response;
      const failure = checked?.error ?? (await checkListeners(resource, broker).then(() => null, toKafkaError));
      if (failure !== null) settled.set(resource, failure);
    } else if (resource.resourceType === ConfigResourceType.CLIENT_METRICS) {
      await checkPatterns(resource, matcherFor(broker, context, 'java')).catch((failure: unknown) =>
        settled.set(resource, toKafkaError(failure)),
      );
    }
  }

  const forwarded = resources.filter((resource) => !settled.has(resource));
  const altered = forwarded.length === 0 ? [] : await alteration.submit(forwarded);
  const responses = new Map(altered.map((response) => [key(response), response.error]));

  // As in Kafka, a controller returns only one result for a resource that is listed more than once in the request.
  const responded = new Map(
    resources.map((resource) => [broker.listenerType === 'broker' ? resource : key(resource), resource]),
  );
  return Array.from(responded.values(), (resource) => {
    const error = settled.has(resource) ? settled.get(resource)! : (responses.get(key(resource)) ?? null);
    const { resourceType, resourceName } = resource;
    return { resourceType, resourceName, ...errorResult(error) };
  });
}

/** Converts the controller response to a forwarded request into per-resource results. */
export async function alteredByController(
  forwarded: Promise<Decoded<(typeof ALTER_CONFIGS)[1]>>,
): Promise<AlteredConfigs[]> {
  const { responses } = await forwarded;
  return responses.map(({ resourceType, resourceName, errorCode, errorMessage }) => {
    const error = errorCode === ErrorCode.NONE ? null : new KafkaError(errorName(errorCode), errorMessage ?? '');
    return { resourceType, resourceName, error };
  });
}

export function failedResources(resources: readonly Resource[], error: KafkaError) {
  return resources.map(({ resourceType, resourceName }) => ({ resourceType, resourceName, ...errorResult(error) }));
}

/** Validates the patterns of a client metrics subscription. */
async function checkPatterns({ configs }: Resource, match: PatternMatcher): Promise<void> {
  for (const { name, value, configOperation = AlterConfigOp.SET } of configs) {
    if (name === 'match' && configOperation === AlterConfigOp.SET) await validateMatchPatterns(value ?? '', match);
  }
}

/** Validates the listener certificates and keys in a broker's configs. */
async function checkListeners(
  { resourceName, configs }: Resource,
  broker: Pick<BrokerContext, 'checkListenerConfigs'>,
): Promise<void> {
  if (resourceName === '' || !configs.some(({ name }) => LISTENER_SSL.test(name))) return;
  const changes = new Map(
    configs
      .filter(({ configOperation = AlterConfigOp.SET }) => SETTING.has(configOperation))
      // Treat the value of a DELETE operation as null, because Kafka's tools send an empty string instead.
      .map(
        ({ name, value, configOperation }) => [name, configOperation === AlterConfigOp.DELETE ? null : value] as const,
      ),
  );
  const replacesAll = configs.every(({ configOperation }) => configOperation === undefined);
  await broker.checkListenerConfigs({ changes, replacesAll });
}

/**
 * Validates the changes to one resource before they are sent to the controller. Returns an error if they are rejected,
 * null if they were applied locally, or undefined if they must be sent to the controller.
 */
function preprocess<R extends Resource>(
  resource: R,
  isDuplicate: boolean,
  context: RequestContext,
  broker: Pick<BrokerContext, 'authorizer' | 'config' | 'image' | 'listenerType'>,
  { alterLoggers, mayBeNull }: Alteration<R>,
): KafkaError | null | undefined {
  const { config, listenerType } = broker;
  const { resourceType, resourceName, configs } = resource;

  try {
    if (listenerType === 'broker') {
      if (isDuplicate) {
        throw invalid(`the request lists resource ${abridged(resourceName)} more than once; merge its changes`);
      }
      if (new Set(configs.map(({ name }) => name)).size < configs.length) {
        throw invalid(
          `the request changes a config of ${abridged(resourceName)} more than once; send one change per config`,
        );
      }
      const missing = configs.filter((each) => each.value === null && !mayBeNull(each)).map(({ name }) => name);
      if (missing.length > 0) {
        throw invalid(`no value was given for ${abridged(someOf(missing))}; give one, or delete the config`);
      }
    }
    if (resourceType === ConfigResourceType.BROKER_LOGGER && alterLoggers === undefined) {
      throw invalid('AlterConfigs cannot change log levels; use IncrementalAlterConfigs');
    }

    // Changing a controller's log levels requires the CLUSTER_ACTION permission, as in Kafka's
    // `ControllerApis.handleIncrementalAlterConfigs`.
    const isControllerLogger = listenerType === 'controller' && resourceType === ConfigResourceType.BROKER_LOGGER;
    const operation = isControllerLogger ? AclOperation.CLUSTER_ACTION : AclOperation.ALTER_CONFIGS;
    checkConfigAccess(broker, context, operation, resourceType, resourceName);
    if (resourceType === ConfigResourceType.GROUP && hasSafeguard(broker.config, 'dead-letter-access')) {
      for (const each of configs) checkDeadLetterTopic(each, context, broker);
    }

    const reassigns = resourceType === ConfigResourceType.BROKER && configs.some(({ name }) => BALANCING.test(name));
    const changesMirror = configs.some(({ name }) => isMirrorKey(name));
    if ((reassigns || changesMirror) && !mayDoToCluster(broker, context, AclOperation.ALTER)) throw clusterForbidden();

    if (resourceType === ConfigResourceType.TOPIC) {
      const current = broker.image().configs(resourceType, resourceName);
      const changed = configs.find(
        ({ name, value }) => isPortableConfig(name) && value !== (current.get(name) ?? null),
      );
      const conflict = changed && mirrorConflict(broker.image(), context.brokerClaim, resourceName, changed.name);
      if (conflict) throw conflict;
    }

    if (listenerType === 'broker' && resourceType === ConfigResourceType.BROKER) {
      if (resourceName !== '') checkNodeId(resourceName, config.nodeId);
      for (const each of configs) checkIsList(each);
    }

    if (resourceType === ConfigResourceType.BROKER_LOGGER && alterLoggers !== undefined) {
      alterLoggers(resource);
      return null;
    }

    if (KEPT_TYPES.has(resourceType)) return undefined;
    throw new KafkaError(
      listenerType === 'broker' ? 'INVALID_REQUEST' : 'UNSUPPORTED_VERSION',
      `resource type ${resourceType} has no configs; use a topic, broker, logger, group or client metrics resource`,
    );
  } catch (failure) {
    return toKafkaError(failure);
  }
}

/**
 * The broker writes to a group's dead-letter topic with its own authority, so whoever names the topic must have a right
 * to it. `AlterConfigs` on the group is not enough, because a mirror's source or an archive can grant that.
 */
function checkDeadLetterTopic(
  { name, value, configOperation }: Resource['configs'][number],
  context: RequestContext,
  broker: Pick<BrokerContext, 'authorizer'>,
): void {
  const topic = name === DEAD_LETTER_TOPIC && configOperation !== AlterConfigOp.DELETE ? value?.trim() : undefined;
  if (!topic) return;
  const may = (operation: number) => mayDoToTopic(broker, context, operation, topic);
  if (may(AclOperation.CREATE) || may(AclOperation.WRITE) || mayDoToCluster(broker, context, AclOperation.CREATE)) {
    return;
  }
  throw new KafkaError(
    'TOPIC_AUTHORIZATION_FAILED',
    `setting ${name} requires Create or Write on the topic that it names; ${offSwitch('dead-letter-access')}`,
  );
}

/**
 * Checks that the request targets this broker or the cluster-wide defaults. A broker cannot validate changes to another
 * broker's configs.
 */
export function checkNodeId(name: string, nodeId: number): void {
  if (!/^[+-]?\d+$/.test(name)) throw invalid(`'${abridged(name)}' is not a node ID; use a number, such as ${nodeId}`);
  if (Number(name) === nodeId) return;
  throw invalid(`this is node ${nodeId}; send changes for node ${abridged(name)} to that node`);
}

/** Checks that APPEND and SUBTRACT are applied only to configs whose value is a list. */
function checkIsList({ name, configOperation }: Resource['configs'][number]): void {
  const isAppend = configOperation === AlterConfigOp.APPEND;
  if (!isAppend && configOperation !== AlterConfigOp.SUBTRACT) return;
  const type = findBrokerKey(name)?.type;
  if (type === undefined || type === 'LIST') return;
  const operation = isAppend ? 'append' : 'subtract';
  throw new KafkaError(
    'INVALID_CONFIG',
    `cannot ${operation}: ${abridged(name)} is not a list; set its whole value instead`,
  );
}

function key({ resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string }): string {
  return `${resourceType}:${resourceName}`;
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_REQUEST', message);
}
