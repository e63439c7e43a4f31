/** Topics, records, groups and offsets with @platformatic/kafka. The scenarios are in client.ts. */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('platformatic', await useBrokerUnderTest());
