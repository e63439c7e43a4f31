/** The scenarios are in client.py. */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('aiokafka', await useBrokerUnderTest());
