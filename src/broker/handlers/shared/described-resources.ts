import { ErrorCode, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type {
  describeConfigsRequest,
  describeConfigsResponse,
} from '../../../../protocol/schema/32-describe-configs.ts';
import type { Decoded, Encodable } from '../../../../protocol/schema/table.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ConfigEntry } from '../../config/describe.ts';

/**
 * The maximum number of configs in a response, which corresponds to about 200 MB. A limit is needed because each
 * resource takes as little as ten bytes in the request but can add 300 configs to the response.
 */
const MAX_CONFIGS = 500_000;

type Request = Pick<Decoded<typeof describeConfigsRequest>, 'resources' | 'includeSynonyms' | 'includeDocumentation'>;
type Result = NonNullable<Encodable<typeof describeConfigsResponse>['results']>[number];

/** Returns one result per distinct resource. `describe` throws if the client is not authorized. */
export async function describeResources(
  request: Request,
  describe: (resourceType: number, resourceName: string) => readonly ConfigEntry[],
  slices: Slices,
): Promise<Result[]> {
  const responded = new Set<string>();
  /** Caches the response entries for each config list, since most resources of a type share the same list. */
  const known = new WeakMap<readonly ConfigEntry[], readonly ConfigEntry[]>();
  const results: Result[] = [];
  let count = 0;

  for (const { resourceType, resourceName, configurationKeys } of request.resources) {
    if (slices.isOver) await slices.pause();
    const key = `${resourceType}:${resourceName}`;
    if (responded.has(key)) continue;
    responded.add(key);

    try {
      if (count >= MAX_CONFIGS) {
        throw new KafkaError(
          'POLICY_VIOLATION',
          `the response would exceed the limit of ${MAX_CONFIGS} configs; describe fewer resources in a request`,
        );
      }

      const entries = describe(resourceType, resourceName);
      let configs = getOrInsert(known, entries, () =>
        entries.map((entry) => ({
          ...entry,
          synonyms: request.includeSynonyms ? entry.synonyms : [],
          documentation: request.includeDocumentation || entry.documentation === '' ? entry.documentation : null,
        })),
      );
      if (configurationKeys !== null && configurationKeys.length > 0) {
        const wanted = new Set(configurationKeys);
        configs = configs.filter(({ name }) => wanted.has(name));
      }

      count += configs.length;
      results.push({ errorCode: ErrorCode.NONE, resourceType, resourceName, configs });
    } catch (thrown) {
      const { errorCode, message } = toKafkaError(thrown);
      results.push({ errorCode, errorMessage: message, resourceType, resourceName, configs: [] });
    }
  }

  return results;
}
