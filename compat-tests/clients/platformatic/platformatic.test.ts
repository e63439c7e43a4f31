/**
 * Topics, records, groups and offsets with @platformatic/kafka. The scenarios are in client.ts, which runs on the
 * newest LTS version of Node, because the client does not support Node 20.
 */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('platformatic', await useBrokerUnderTest());
