import assert from 'node:assert/strict';
import { afterAll, test } from 'vitest';
import type { Broker } from '../harness/broker.ts';
import { kindOf } from '../harness/broker-process.ts';
import { suiteOptions, useBroker } from '../harness/suite.ts';
import { HANG_MS } from '../harness/wait.ts';
import { type ClientName, startClient } from './clients.ts';

/** Provides Samsa. With `--against kafka` it provides Apache Kafka, which shows that the scenarios are right. */
export function useBrokerUnderTest(): Promise<Broker> {
  const { against } = suiteOptions({ against: { type: 'string', default: 'samsa' } });
  return useBroker({ kind: kindOf(against) });
}

/** Declares a test for each scenario that a client's program lists. */
export async function testScenarios(name: ClientName, { address }: Broker): Promise<void> {
  let client = startClient(name, address);
  afterAll(() => client.kill());
  const scenarios = await client.ask('list');
  assert.notEqual(scenarios, '', `${name} lists no scenarios`);
  for (const scenario of scenarios.split('\t')) {
    test(scenario, { timeout: HANG_MS }, async ({ onTestFailed }) => {
      // The program may be stuck in the failed scenario.
      onTestFailed(() => {
        client.kill();
        client = startClient(name, address);
      });
      await client.ask(`run ${scenario}`);
    });
  }
}
