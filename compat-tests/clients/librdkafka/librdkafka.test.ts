/** The scenarios are in client.py. */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('librdkafka', await useBrokerUnderTest());
