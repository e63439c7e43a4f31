/**
 * IncrementalAlterConfigs (KIP-339): changes individual configs with the SET, DELETE, APPEND and SUBTRACT operations.
 * Log levels (KIP-412) can be changed only with SET and DELETE.
 */

import { AlterConfigOp } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../protocol/schema/44-incremental-alter-configs.ts';
import {
  isLogLevel,
  LOG_LEVELS,
  type LoggerLevels,
  type LogLevelName,
  ROOT_LOGGER,
} from '../../common/platform/logging/logger-levels.ts';
import { abridged } from '../../common/text/wording.ts';
import { incrementalAlterConfigs as decide } from '../metadata/control/config-control.ts';
import type { AlterConfigsResource } from '../metadata/controller-requests.ts';
import { handler } from './handler.ts';
import { alteredByController, alterResources, checkNodeId, failedResources } from './shared/config-alterations.ts';

export const incrementalAlterConfigs = handler({
  api: INCREMENTAL_ALTER_CONFIGS,
  access: 'byHandler',
  isAdministrative: true,
  forwarding: 'byHandler',
  pieces: [{ entries: ['resources'], responses: ['responses'] }],

  async handle({ resources, validateOnly }, context, broker) {
    const responses = await alterResources(resources, context, broker, {
      alterLoggers: (resource) => alterLoggers(broker.loggers, broker.config.nodeId, resource, validateOnly),
      mayBeNull: ({ configOperation }) => configOperation === AlterConfigOp.DELETE,
      check: (resource) => decide(broker.image(), broker.configRules, [resource], true),
      submit: (rest) =>
        broker.listenerType === 'controller'
          ? broker.controller.write((state, { config }) => decide(state, config, rest, validateOnly), context.clientId)
          : alteredByController(broker.forward(INCREMENTAL_ALTER_CONFIGS, { resources: rest, validateOnly }, context)),
    });
    return { responses };
  },

  failed: ({ resources }, error) => ({ responses: failedResources(resources, error) }),
});

/**
 * Changes a broker's log levels (KIP-412), like `RuntimeLoggerManager`. Changes apply immediately and last until
 * restart. Throws `KafkaError` and changes nothing if any change is invalid.
 */
function alterLoggers(
  loggers: Pick<LoggerLevels, 'has' | 'setLevel'>,
  nodeId: number,
  { resourceName, configs }: AlterConfigsResource,
  validateOnly: boolean,
): void {
  checkNodeId(resourceName, nodeId);
  const levels = configs.map((config) => [config.name, newLevel(loggers, config)] as const);
  if (validateOnly) return;
  for (const [name, level] of levels) loggers.setLevel(name, level);
}

function newLevel(
  loggers: Pick<LoggerLevels, 'has'>,
  { name, configOperation, value }: AlterConfigsResource['configs'][number],
): LogLevelName | null {
  const isSet = configOperation === AlterConfigOp.SET;
  if (!isSet && configOperation !== AlterConfigOp.DELETE) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `logger ${abridged(name)} got operation ${configOperation}; a log level takes only SET (0) or DELETE (1)`,
    );
  }
  if (!loggers.has(name)) {
    throw new KafkaError(
      'INVALID_CONFIG',
      `this node has no logger ${abridged(name)}; describe its loggers to see their names`,
    );
  }
  if (!isSet) {
    if (name !== ROOT_LOGGER) return null;
    throw new KafkaError(
      'INVALID_REQUEST',
      `the ${name} logger has no parent to inherit a level from; set a level instead of deleting it`,
    );
  }
  if (value !== null && isLogLevel(value)) return value;
  throw new KafkaError(
    'INVALID_CONFIG',
    `logger ${name} got the level ${abridged(String(value))}; use one of ${LOG_LEVELS.join(', ')}`,
  );
}
