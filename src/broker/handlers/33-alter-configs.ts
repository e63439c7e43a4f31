/** AlterConfigs, the legacy API: configs that are not in the request are reset to their defaults. */
import { ALTER_CONFIGS } from '../../../protocol/schema/33-alter-configs.ts';
import { alterConfigs as decide } from '../metadata/control/config-control.ts';
import { handler } from './handler.ts';
import { alteredByController, alterResources, failedResources } from './shared/config-alterations.ts';

export const alterConfigs = handler({
  api: ALTER_CONFIGS,
  access: 'byHandler',
  isAdministrative: true,
  forwarding: 'byHandler',
  // A large request may be split along `resources`.
  pieces: [{ entries: ['resources'], responses: ['responses'] }],

  async handle({ resources, validateOnly }, context, broker) {
    const responses = await alterResources(resources, context, broker, {
      mayBeNull: () => false,
      // Validate broker configs locally first (validateOnly), because the controller lacks this broker's other configs.
      check: (resource) => decide(broker.image(), broker.configRules, [resource], true),
      // `rest` holds the resources that have not already been rejected or handled locally.
      submit: (rest) =>
        broker.listenerType === 'controller'
          ? broker.controller.write((state, { config }) => decide(state, config, rest, validateOnly))
          : alteredByController(broker.forward(ALTER_CONFIGS, { resources: rest, validateOnly }, context)),
    });
    return { responses };
  },

  failed: ({ resources }, error) => ({ responses: failedResources(resources, error) }),
});
