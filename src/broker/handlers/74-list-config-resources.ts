/** ListConfigResources (KIP-714, KIP-1142): lists the resources that have configs or can be configured. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { LIST_CONFIG_RESOURCES } from '../../../protocol/schema/74-list-config-resources.ts';
import { configResource } from '../metadata/image/image.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';
import { liveBrokers } from './shared/live-brokers.ts';

const ALL_TYPES: readonly number[] = Object.values(ConfigResourceType);

export const listConfigResources = handler({
  api: LIST_CONFIG_RESOURCES,
  access: { cluster: 'DESCRIBE_CONFIGS' },

  handle({ resourceTypes }, context, broker) {
    const served = context.apiVersion === 0 ? [ConfigResourceType.CLIENT_METRICS] : ALL_TYPES;
    const unknown = resourceTypes.find((type) => !served.includes(type));
    if (unknown !== undefined) {
      throw new KafkaError('UNSUPPORTED_VERSION', `unsupported config resource type ${unknown}`);
    }
    const wanted = resourceTypes.length === 0 ? served : served.filter((type) => resourceTypes.includes(type));
    return {
      errorCode: ErrorCode.NONE,
      configResources: wanted.flatMap((resourceType) =>
        names(resourceType, context, broker).map((resourceName) => ({ resourceType, resourceName })),
      ),
    };
  },
});

function names(wanted: number, { listenerName }: RequestContext, broker: BrokerContext): string[] {
  switch (wanted) {
    case ConfigResourceType.TOPIC:
      return [...broker.image().topicsByName.keys()];
    case ConfigResourceType.BROKER:
    case ConfigResourceType.BROKER_LOGGER:
      return liveBrokers(broker.image(), listenerName).map(({ nodeId }) => String(nodeId));
    default:
      return [...broker.image().configsByResource.keys()]
        .map(configResource)
        .filter(({ type }) => type === wanted)
        .map(({ name }) => name);
  }
}
