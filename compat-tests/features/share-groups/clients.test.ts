/**
 * The Java, librdkafka and franz-go share consumers behave the same on Samsa and, in the full form, on Apache Kafka.
 *
 * The scenarios are in scenarios.ts. Not covered with librdkafka, which has neither: lock renewal, and a strict limit
 * on the records of a poll. Raw requests are in the `differential` suite, and `kafka-share-groups` is in `tools`.
 */

import { beforeAll, describe, test } from 'vitest';
import type { Kind } from '../../harness/broker-process.ts';
import { isShort, useBroker } from '../../harness/suite.ts';
import { quickSettings } from './queue.ts';
import { runScenario, scenarios } from './scenarios.ts';
import { clientNames, type ShareClient, startClient } from './workers.ts';

/** These scenarios need features that librdkafka lacks. */
const NOT_FOR_LIBRDKAFKA = ['a renewal restarts the lock timeout', 'a strict record limit splits a batch'];

describe.each<Kind>(isShort ? ['samsa'] : ['samsa', 'kafka'])('%s', async (kind) => {
  const { address } = await useBroker({ kind, settings: quickSettings });

  describe.concurrent.each(clientNames)('%s', (name) => {
    let client: ShareClient;
    beforeAll(() => {
      client = startClient(name, address);
      return client.end;
    });

    for (const [what, scenario] of Object.entries(scenarios)) {
      if (name === 'librdkafka' && NOT_FOR_LIBRDKAFKA.includes(what)) continue;
      test(what, { concurrent: false }, () => runScenario(scenario, client, address));
    }
  });
});
