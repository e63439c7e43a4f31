/**
 * Topics, records, groups and offsets with aiokafka. The scenarios are in client.py, which runs in its own virtual
 * environment.
 */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('aiokafka', await useBrokerUnderTest());
