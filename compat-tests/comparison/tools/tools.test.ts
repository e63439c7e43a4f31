/**
 * Runs Apache Kafka's unmodified command line tools, and checks their effects. Their output is compared line by line with
 * expected/, recorded from the same scenarios against Apache Kafka. Intentional differences are in known-differences.ts,
 * and wording.ts describes how error messages are compared.
 *
 * The tools run in one JVM, with and without authentication. Sets that Kafka prints in random order are compared in any
 * order. `kafka-acls --producer --idempotent` adds an ACL on the cluster, so its scenario first grants the broker
 * ClusterAction.
 *
 * Not covered: `kafka-delete-records` with a missing topic, for which it floods any broker with requests. The
 * verifiable and performance tools are in the `java` suite.
 *
 *   --kafka    runs against Apache Kafka instead of Samsa
 *   --record   the same, and writes expected/
 */

import { join } from 'node:path';
import { beforeAll, describe } from 'vitest';
import { freePort } from '../../harness/ports.ts';
import { startSaslBroker } from './brokers.ts';
import { aclScenarios } from './scenarios/acls.ts';
import { authenticationScenarios } from './scenarios/authentication.ts';
import { clusterScenarios } from './scenarios/cluster.ts';
import { configScenarios } from './scenarios/configs.ts';
import { groupOptionScenarios } from './scenarios/group-options.ts';
import { groupScenarios } from './scenarios/groups.ts';
import { metadataFileScenarios } from './scenarios/metadata-files.ts';
import { recordScenarios } from './scenarios/records.ts';
import { shareGroupScenarios } from './scenarios/share-groups.ts';
import { storageScenarios } from './scenarios/storage.ts';
import { streamsGroupScenarios } from './scenarios/streams-groups.ts';
import { tlsScenarios } from './scenarios/tls.ts';
import { topicScenarios } from './scenarios/topics.ts';
import { transactionScenarios } from './scenarios/transactions.ts';
import { connectTools, home, kind, startOn, useTranscripts } from './transcripts.ts';

const logDirs = [join(home, 'a'), join(home, 'b')];

useTranscripts();

describe('on their own brokers', () => {
  storageScenarios();
  tlsScenarios();
  groupOptionScenarios();
});

// The order matters, because the tools also list what earlier scenarios have created.
describe('on a shared broker', async () => {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  beforeAll(async () => {
    const broker = await startOn(logDirs, { port });
    return () => broker.close();
  });
  topicScenarios();
  configScenarios();
  recordScenarios(logDirs);
  aclScenarios();
  groupScenarios();
  streamsGroupScenarios(address);
  transactionScenarios(address);
  clusterScenarios(logDirs);
  shareGroupScenarios(address);
});

describe('on the files of the shared broker', () => metadataFileScenarios(logDirs));

describe('with SASL', () => {
  beforeAll(async () => {
    const port = await freePort();
    const broker = await startSaslBroker(kind, port);
    connectTools({ address: `127.0.0.1:${port}` });
    return () => broker.close();
  });
  authenticationScenarios();
});
