/** IncrementalAlterConfigs (KIP-339): SET, DELETE, APPEND and SUBTRACT. Loggers (KIP-412) support SET and DELETE. */
import { AlterConfigOp } from '../../../protocol/constants.ts';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../protocol/schema/44-incremental-alter-configs.ts';
import { incrementalAlterConfigs as decide } from '../metadata/control/config-control.ts';
import { handler } from './handler.ts';
import { alteredByController, alterResources, failedResources } from './shared/config-alterations.ts';
import { alterLoggers } from './shared/logger-levels.ts';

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
          ? broker.controller.write((state, { config }) => decide(state, config, rest, validateOnly))
          : alteredByController(broker.forward(INCREMENTAL_ALTER_CONFIGS, { resources: rest, validateOnly }, context)),
    });
    return { responses };
  },

  failed: ({ resources }, error) => ({ responses: failedResources(resources, error) }),
});
