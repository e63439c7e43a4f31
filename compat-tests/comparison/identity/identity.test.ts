/**
 * Who a credential is: `npm run test:compat -- identity`. Both brokers get the same `server.properties`, with one
 * listener per setup. Whether each credential is accepted, and as which principal, is compared with expected.json,
 * recorded from Apache Kafka.
 *
 * The credentials are certificate subjects under mapping rules, chains, store layouts, SASL usernames and OAuth
 * subjects. Every entry of known-differences.ts must keep two invariants: credentials that Kafka tells apart never get
 * one principal, and no issuer is trusted that Kafka does not trust.
 *
 * Record with Java 25, because Kafka's principals depend on the JDK. Older builds, such as 17.0.15, decode a BMPString
 * or a T61String in a subject as UTF-8.
 *
 * Not covered: the host names that a client checks.
 *
 *   --kafka    runs against Apache Kafka instead of Samsa
 *   --record   like --kafka, and writes expected.json
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, test } from 'vitest';
import type { Listener } from '../../harness/broker.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import type { Raw } from '../../harness/raw/connection.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';
import { chainSetups } from './chains.ts';
import { knownDifferences, REFUSED } from './known-differences.ts';
import { createScramUsers, keySet, saslSetups } from './sasl-names.ts';
import { escaped, mapValues, property, SUPER_USERS } from './setup.ts';
import { StoreFiles } from './store-files.ts';
import { storeSetups } from './stores.ts';
import { subjectSetups } from './subjects.ts';

const CLUSTER_AUTHORIZATION_FAILED = 31;
const ILLEGAL_SASL_STATE = 34;

const options = suiteOptions({ kafka: { type: 'boolean' }, record: { type: 'boolean' } });
const isKafka = options.kafka === true || options.record === true;
const path = new URL('expected.json', import.meta.url);
/** Apache Kafka's outcomes, by setup and credential. */
const recorded: Record<string, Record<string, string>> = options.record ? {} : JSON.parse(readFileSync(path, 'utf8'));

const files = new StoreFiles();
const keysUrl = pathToFileURL(files.write(keySet)).href;
const setups = {
  ...subjectSetups(files),
  ...chainSetups(files),
  ...storeSetups(files),
  ...saslSetups(keysUrl),
};
await files.writeJavaStores();

const listeners = new Map<string, Listener>();
const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  property('super.users', SUPER_USERS),
  property('allow.everyone.if.no.acl.found', 'true\xa0'),
  'delegation.token.secret.key=secret',
  'connection.failed.authentication.delay.ms=0',
  'num.network.threads=1',
];
for (const [name, setup] of Object.entries(setups)) {
  const listener = `l${listeners.size}`;
  listeners.set(name, { name: listener.toUpperCase(), port: await freePort(), protocol: setup.protocol });
  settings.push(...setup.settings.map((line) => `listener.name.${listener}.${line}`));
}

const broker = await useBroker({
  kind: isKafka ? 'kafka' : 'samsa',
  listeners: [...listeners.values()],
  settings,
  hasPropertiesFile: true,
  hasStaticVoters: true,
  java: [...quickJvm, `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${keysUrl}`],
});
beforeAll(() => createScramUsers(broker.address));
afterAll(() => {
  if (options.record) writeFileSync(path, `${JSON.stringify(recorded, null, 2)}\n`);
});

for (const [name, { credentials }] of Object.entries(setups)) {
  test(name, async () => {
    const outcomes: Record<string, string> = {};
    for (const [what, present] of Object.entries(credentials)) {
      const raw = await present(`127.0.0.1:${listeners.get(name)!.port}`);
      outcomes[what] = await outcomeOf(raw).finally(() => raw.close());
    }
    if (options.record) recorded[name] = outcomes;

    assert.deepEqual(outcomes, isKafka ? recorded[name] : samsasOutcomes(name));
    assert.notDeepEqual(new Set(Object.values(outcomes)), new Set([REFUSED]), 'the listener accepts nobody');
  });
}

test('no known difference gives two credentials one principal, or trusts an issuer that Apache Kafka does not', () => {
  for (const [name, differences] of Object.entries(knownDifferences)) {
    const theirs = recorded[name]!;
    const ours = samsasOutcomes(name);
    const issuerOf = (what: string) => setups[name]!.chains?.[what]?.[0]?.issuerKey;

    for (const [what, { outcome, fixedBy }] of Object.entries(differences)) {
      assert.ok(what in theirs && theirs[what] !== outcome, `${name}: ${what} is not a difference`);
      if (outcome === REFUSED || fixedBy !== undefined) continue;

      const others = Object.keys(theirs).filter((other) => other !== what);
      const isShared = others.some((other) => ours[other] === outcome);
      const isTrusted = others.some((other) => theirs[other] !== REFUSED && issuerOf(other)?.equals(issuerOf(what)!));
      assert.deepEqual({ isShared, isTrusted }, { isShared: false, isTrusted: true }, `${name}: ${what}`);
    }
  }
});

function samsasOutcomes(name: string): Record<string, string> {
  return { ...recorded[name], ...mapValues(knownDifferences[name] ?? {}, ({ outcome }) => outcome) };
}

/** The principal of a connection is the owner of a token that it creates. Only super users may list the ACLs. */
async function outcomeOf(raw: Raw): Promise<string> {
  const anyAcl = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
  const acls = await raw.requestOrClosed('DescribeAcls', 3, anyAcl);
  if (acls === 'closed' || acls.errorCode === ILLEGAL_SASL_STATE) return REFUSED;
  assert.ok([0, CLUSTER_AUTHORIZATION_FAILED].includes(acls.errorCode), `DescribeAcls failed with ${acls.errorCode}`);

  const token = await raw.request('CreateDelegationToken', 2, { renewers: [], maxLifetimeMs: -1 });
  assert.equal(token.errorCode, 0);
  const principal = escaped(`${token.principalType}:${token.principalName}`);
  return acls.errorCode === 0 ? `${principal} (super user)` : principal;
}
