/**
 * Topics, records, groups and offsets with librdkafka, through confluent-kafka. The scenarios are in client.py, which
 * runs in its own virtual environment.
 *
 * If ApiVersions lists telemetry, clients from 2.5 on print `Telemetry client instance id changed` to stderr.
 */
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

await testScenarios('librdkafka', await useBrokerUnderTest());
