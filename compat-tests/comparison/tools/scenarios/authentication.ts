/**
 * Scenarios in which the tools authenticate with PLAIN, SCRAM and delegation tokens. The scenarios also check which
 * permissions each authenticated user gets.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import type { ToolOptions } from '../../../harness/java/toolbox.ts';
import { file, run } from '../transcripts.ts';

const modules = { PLAIN: 'plain.PlainLoginModule', SCRAM: 'scram.ScramLoginModule' };
/** Mask the elapsed times, because the number and duration of client retries vary between runs. */
const hides = [/ after \d+ ms/g];
/** Output is sorted, because the tool prints entries in hash order. */
const asSet: ToolOptions = { isSorted: true, hides: [[/^\s+/g, '']] };

function login(mechanism: string, username: string, password: string, more = '') {
  const module = `org.apache.kafka.common.security.${mechanism === 'PLAIN' ? modules.PLAIN : modules.SCRAM}`;
  return [
    'security.protocol=SASL_PLAINTEXT',
    `sasl.mechanism=${mechanism}`,
    `sasl.jaas.config=${module} required username="${username}" password="${password}"${more};`,
    '',
  ].join('\n');
}

const produce = (config: string) => `kafka-console-producer --command-config ${config} --topic ledger`;
const consume = (config: string) =>
  `kafka-console-consumer --command-config ${config} --topic ledger --group readers --from-beginning ` +
  '--max-messages 1 --timeout-ms 30000';

export function authenticationScenarios(): void {
  test('authentication: SCRAM users are created and restricted by ACLs', async () => {
    const admin = file('admin.properties', login('PLAIN', 'admin', 'admin-secret'));
    const alice = file('alice.properties', login('SCRAM-SHA-256', 'alice', 'alice-secret'));
    const as = (config: string) => `--command-config ${config}`;
    await run(`kafka-topics ${as(admin)} --create --topic ledger`);
    await run(`kafka-topics ${as(alice)} --list`);
    await run(
      `kafka-configs ${as(admin)} --alter --add-config SCRAM-SHA-256=[password=alice-secret] --entity-type users --entity-name alice`,
    );
    await run(
      `kafka-configs ${as(admin)} --alter --add-config SCRAM-SHA-512=[password=bob-secret] --entity-type users --entity-name bob`,
    );
    await run(`kafka-topics ${as(alice)} --list`);
    await run(produce(alice), { input: 'refused\n', hides });
    const listed = await run(`kafka-acls ${as(alice)} --list`, { isPrivate: true });
    assert.match(listed.out, /ClusterAuthorizationException/);
    await run(
      `kafka-acls ${as(admin)} --add --allow-principal User:alice --producer --consumer --topic ledger --group readers`,
      asSet,
    );
    await run(`kafka-topics ${as(alice)} --list`);
    await run(produce(alice), { input: 'of alice\n', hides });
    await run(consume(alice), { hides });
    const wrong = file('wrong.properties', login('SCRAM-SHA-256', 'alice', 'x'));
    await run(`kafka-topics ${as(wrong)} --list`);
    const other = file('other.properties', login('SCRAM-SHA-512', 'alice', 'alice-secret'));
    await run(`kafka-topics ${as(other)} --list`);
    const plain = file('plain.properties', login('PLAIN', 'admin', 'x'));
    await run(`kafka-topics ${as(plain)} --list`);
  });

  test('authentication: delegation tokens are created, used, renewed and expired', async () => {
    const alice = file('alice.properties', login('SCRAM-SHA-256', 'alice', 'alice-secret'));
    const bob = file('bob.properties', login('SCRAM-SHA-512', 'bob', 'bob-secret'));
    const tokens = (config: string, what: string, how?: ToolOptions) =>
      run(`kafka-delegation-tokens --command-config ${config} ${what}`, how);
    const times = /\d{4}-\d\d-\d\dT\d\d:\d\d/g;
    const { out } = await tokens(alice, '--create --max-life-time-period -1 --renewer-principal User:bob', {
      isPrivate: true,
    });
    const [, tokenId, hmac] = /^(\S{22})\s+(\S+==)\s/m.exec(out) ?? [];
    assert.ok(tokenId !== undefined && hmac !== undefined, out);
    const secrets: ToolOptions = { hides: [[hmac, '<hmac>'], [tokenId, '<id>'], times, /\b\d{13}\b/g, /\s{2,}/g] };
    await tokens(alice, '--describe', secrets);
    await tokens(bob, '--describe', secrets);
    await tokens(bob, '--describe --owner-principal User:alice', secrets);
    const token = file('token.properties', login('SCRAM-SHA-512', tokenId, hmac, ' tokenauth=true'), secrets);
    await run(produce(token), { input: 'of the token\n', hides });
    await run(consume(token), { hides });
    await tokens(token, '--create --max-life-time-period -1', secrets);
    await tokens(bob, `--renew --renew-time-period 3600000 --hmac ${hmac}`, secrets);
    await tokens(alice, `--renew --renew-time-period -1 --hmac ${hmac}`, secrets);
    await tokens(alice, '--renew --renew-time-period -1 --hmac c2VjcmV0', secrets);
    await tokens(bob, `--expire --expiry-time-period -1 --hmac ${hmac}`, secrets);
    await tokens(alice, '--describe', secrets);
    await run(`kafka-topics --command-config ${token} --list`);
  });

  test('authentication: altering SASL configs does not change who can authenticate', async () => {
    const as = (password: string) =>
      `kafka-configs --command-config ${file('admin.properties', login('PLAIN', 'admin', password))} --broker 1`;
    const jaas = `org.apache.kafka.common.security.${modules.PLAIN} required user_admin="other-secret";`;
    const altered = file(
      'altered.properties',
      [
        `listener.name.sasl.plain.sasl.jaas.config=${jaas}`,
        'listener.name.sasl.plain.connections.max.reauth.ms=1000',
        'listener.name.sasl.sasl.enabled.mechanisms=SCRAM-SHA-256',
        '',
      ].join('\n'),
    );
    await run(`${as('admin-secret')} --alter --add-config-file ${altered}`);
    await run(`${as('other-secret')} --describe`);
    await run(`${as('admin-secret')} --describe`);
    await run(`${as('admin-secret')} --alter --add-config sasl.server.max.receive.size=1000`);
    await run(`${as('admin-secret').replace('--broker 1', '--broker-defaults')} --alter --add-config-file ${altered}`);
  });
}
