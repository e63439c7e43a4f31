/**
 * Sends the same raw requests to Samsa and Apache Kafka, and compares every error code, offset, flag and config in the
 * responses. IDs, ports, times and message wording are ignored. Each broker has a controller listener and an authorizer.
 *
 * Samsa may have an error message where Kafka has none, but not the reverse. known-differences.ts lists the intended
 * differences. Malformed records differ where Kafka fails internally, or accepts what its consumers cannot read.
 *
 * Not covered: how long an empty fetch waits, and two requests that Apache Kafka does not survive, and that Samsa
 * rejects with INVALID_REQUEST: a FetchSnapshot without topics, and a ControllerRegistration with an unknown security
 * protocol. Two more differences are not compared: only Kafka accepts a dynamic `log.flush.interval.ms=-1`, and a
 * record above 8 MiB gets UNKNOWN_SERVER_ERROR from Kafka and RECORD_LIST_TOO_LARGE from Samsa.
 *
 *   --set KEY=VALUE   an additional config for both brokers
 *   --test-mode       runs Samsa as `samsa start --test`, with the settings of `startBroker()`
 */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { test } from 'vitest';
import { fullTest, suiteOptions, useBroker } from '../../harness/suite.ts';
import { admin } from './admin.ts';
import { basics } from './basics.ts';
import { asSilentAs } from './compare.ts';
import { consumerGroups } from './consumer-groups.ts';
import { controller } from './controller.ts';
import { knownDifferences } from './known-differences.ts';
import { quorum } from './quorum.ts';
import { records } from './records.ts';
import { security } from './security.ts';
import { shareFetch } from './share-fetch.ts';
import { shareGroups } from './share-groups.ts';
import { streamsGroups } from './streams-groups.ts';
import { responsesTo, type Script } from './target.ts';
import { transactions } from './transactions.ts';

const options = suiteOptions({
  set: { type: 'string', multiple: true, default: [] },
  'test-mode': { type: 'boolean' },
});
const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
  // Set this explicitly, because Samsa's default depends on the number of registered brokers (ADR 0041), and the
  // script registers additional brokers.
  'default.replication.factor=1',
  // Makes both brokers compute a new assignment immediately, so that it appears in the next response.
  'group.consumer.assignment.interval.ms=0',
  'group.share.assignment.interval.ms=0',
  'group.streams.max.size=3',
  'group.consumer.max.size=3',
  ...options.set,
];
const kafka = await useBroker({ kind: 'kafka', settings });
const samsa = await useBroker({ isTestMode: options['test-mode'] });
samsa.settings = [`listeners=PLAINTEXT://${samsa.address},CONTROLLER://${samsa.controllerAddress}`, ...settings];

// The quorum requests go first, because any failure inside Apache Kafka's controller starts a new leader epoch.
fullTest('quorum', () => assertSameResponses(quorum));
fullTest('topics, records, offsets, configs and classic groups', () => assertSameResponses(basics));
fullTest('consumer groups', () => assertSameResponses(consumerGroups));
fullTest('streams groups', () => assertSameResponses(streamsGroups));
fullTest('admin', () => assertSameResponses(admin));
fullTest('controller', () => assertSameResponses(controller));
fullTest('security', () => assertSameResponses(security));
fullTest('malformed records', () => assertSameResponses(records));
test('transactions', () => assertSameResponses(transactions));
fullTest('share fetch', () => assertSameResponses(shareFetch));
fullTest('share groups', () => assertSameResponses(shareGroups));

async function assertSameResponses(script: Script) {
  const ourResponses = await responsesTo(script, samsa);
  const theirResponses = await responsesTo(script, kafka);
  const differences = [];
  let equal = 0;
  for (const [at, [what, theirs]] of theirResponses.entries()) {
    const ours = ourResponses[at]?.[1];
    if (isDeepStrictEqual(asSilentAs(theirs, ours), theirs)) equal += 1;
    else if (knownDifferences.has(what)) console.log(`differs, as known: ${what}: ${knownDifferences.get(what)}`);
    else differences.push(`${what}\n  samsa ${JSON.stringify(ours)}\n  kafka ${JSON.stringify(theirs)}`);
  }
  assert.ok(differences.length === 0, differences.join('\n'));
  assert.equal(ourResponses.length, theirResponses.length);
  assert.ok(equal > 0);
  console.log(`${equal} responses equal those of Apache Kafka`);
}
