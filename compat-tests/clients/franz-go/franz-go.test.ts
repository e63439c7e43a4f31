/** Topics, records, groups and offsets with franz-go and kadm. The scenarios are in main.go. */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('franz-go', await useBrokerUnderTest());
