import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { describeLoggers } from '../../../src/broker/config/describe.ts';
import { describeConfigs } from '../../../src/broker/handlers/32-describe-configs.ts';
import type { BrokerContext } from '../../../src/broker/handlers/context.ts';
import type { RequestContext } from '../../../src/broker/handlers/request-context.ts';
import { describeResources } from '../../../src/broker/handlers/shared/described-resources.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';

const MAX_CONFIGS = 500_000;

it('a DescribeConfigs response contains at most 500,000 configs, and resources beyond that limit get an error', async () => {
  const each = 100_000;
  const entries = describeLoggers(new Map(Array.from({ length: each }, (_, i) => [String(i), 'INFO'])));
  const resources = Array.from({ length: 12 }, (_, i) => ({
    resourceType: 2,
    resourceName: `topic-${i}`,
    configurationKeys: null,
  }));
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  const results = await describeResources(request, () => entries, new TimeBudget(new SystemClock()).slices());
  const full = MAX_CONFIGS / each;
  expect(results.map(({ resourceName, errorCode }) => [resourceName, errorCode])).toEqual(
    resources.map(({ resourceName }, i) => [resourceName, i < full ? ErrorCode.NONE : ErrorCode.POLICY_VIOLATION]),
  );
});

it('DescribeConfigs does not build its response until the client has read the earlier responses', async () => {
  const request = { resources: [], includeSynonyms: false, includeDocumentation: false };
  const context = { whenResponseIsNext: () => Promise.resolve(false) } as unknown as RequestContext;
  expect(await describeConfigs.handle(request, context, {} as BrokerContext)).toBeNull();
});
