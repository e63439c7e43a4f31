/** Topics, records, groups and offsets with IBM/sarama. The scenarios are in main.go. */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('sarama', await useBrokerUnderTest());
