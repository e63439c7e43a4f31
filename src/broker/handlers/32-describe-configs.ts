/**
 * DescribeConfigs (KIP-133): returns the configs of topics, brokers, loggers (KIP-412), client metrics subscriptions
 * (KIP-714) and groups (KIP-848), optionally with their synonyms (KIP-226).
 */

import { AclOperation } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_CONFIGS } from '../../../protocol/schema/32-describe-configs.ts';
import { abridged } from '../../common/text/wording.ts';
import { checkConfigAccess } from './access/access.ts';
import { handler } from './handler.ts';
import { describeResources } from './shared/described-resources.ts';
import { mappedOnDemand } from './shared/mapped-on-demand.ts';

const TYPES: ReadonlySet<number> = new Set(Object.values(ConfigResourceType));

export const describeConfigs = handler({
  api: DESCRIBE_CONFIGS,
  access: 'byHandler',

  async handle(request, context, broker) {
    const unknown = request.resources.find(({ resourceType }) => !TYPES.has(resourceType));
    if (unknown !== undefined) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `${abridged(unknown.resourceName)} has resource type ${unknown.resourceType}; only types ${[...TYPES].join(', ')} have configs`,
      );
    }
    const describe = (resourceType: number, resourceName: string) => {
      checkConfigAccess(broker, context, AclOperation.DESCRIBE_CONFIGS, resourceType, resourceName);
      return broker.describeConfigs(resourceType, resourceName);
    };
    // Build only one response at a time per connection, because a 40 KB request can produce a 200 MB response and
    // clients can pipeline their requests.
    if (!(await context.whenResponseIsNext())) return null;
    const results = await describeResources(request, describe, broker.timeBudget.slices().begin());
    return { results };
  },

  failed(request, { errorCode, message }) {
    return {
      results: mappedOnDemand(request.resources, ({ resourceType, resourceName }) => ({
        errorCode,
        errorMessage: message,
        resourceType,
        resourceName,
        configs: [],
      })),
    };
  },
});
