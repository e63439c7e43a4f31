import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { cli } from './support.ts';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');

describe('samsa topic', () => {
  test('creates, lists, describes, alters and deletes topics', async () => {
    const { port } = await startTestBroker();
    const created = await cli(port, ['topic', 'create', 'orders', '-p', '2', '-c', 'retention.ms=1000']);
    expect(created).toEqual({ stdout: 'orders created: 2 partitions, replication factor 1\n', stderr: '', code: 0 });
    expect((await cli(port, ['topic', 'list'])).stdout.split('\n')).toEqual([
      'TOPIC   PARTITIONS  REPLICAS  UNDER-REPLICATED  SIZE',
      'orders           2         1                 0  0 bytes',
      '',
    ]);
    expect((await cli(port, ['topic', 'alter', 'orders', '-p', '3', '-r', '1'])).code).toBe(0);
    expect((await cli(port, ['topic', 'alter', 'orders'])).code).toBe(2);
    expect((await cli(port, ['topic', 'alter', 'orders', '-r', '2'])).stderr).toContain('1 are live');
    const [described] = JSON.parse((await cli(port, ['topic', 'describe', 'orders', '--json'])).stdout);
    expect(described).toMatchObject({
      topic: 'orders',
      configs: { 'retention.ms': '1000' },
      partitions: [0, 1, 2].map((partition) => ({ partition, leader: 1, replicas: '1', isr: '1', start: 0, end: 0 })),
    });
    expect((await cli(port, ['topic', 'delete', 'orders', '--yes'])).stdout).toBe('orders deleted\n');
    expect(JSON.parse((await cli(port, ['topic', 'list', '--json'])).stdout)).toEqual([]);
  });

  test('asks for confirmation before deleting a topic on a terminal, and requires --yes otherwise', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 'a']);
    const typing = (text: string) => ({ stdin: Object.assign(Readable.from([text]), { isTTY: true }) });
    expect(await cli(port, ['topic', 'delete', 'a'], { stdin: 'yes\n' })).toMatchObject({
      code: 2,
      stderr: 'samsa: add --yes to confirm the deletion of a\n',
    });
    expect((await cli(port, ['topic', 'delete', 'a'], typing('no\n'))).code).toBe(1);
    expect((await cli(port, ['topic', 'delete', 'a', '--dry-run'])).stdout).toBe(
      'Delete a, with 1 partition\nnothing was changed (--dry-run)\n',
    );
    expect((await cli(port, ['topic', 'delete', 'a'], typing('yes\n'))).stdout).toBe('a deleted\n');
  });

  test('prints the Kafka error name and message if a request fails, and exits with a non-zero code', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 'a']);
    const again = await cli(port, ['topic', 'create', 'a']);
    expect(again.code).toBe(1);
    expect(again.stderr).toBe("samsa: TOPIC_ALREADY_EXISTS: Topic 'a' already exists.\n");
    expect((await cli(port, ['topic', 'create', 'a', '--if-not-exists'])).code).toBe(0);
    const missing = await cli(port, ['topic', 'delete', 'a', 'b', '--yes']);
    expect(missing).toMatchObject({ code: 1, stdout: 'a deleted\n' });
    expect(missing.stderr).toContain('UNKNOWN_TOPIC_OR_PARTITION: there is no topic b');
    expect((await cli(port, ['topic', 'describe', 'b'])).stderr).toContain('there is no topic b');
    expect((await cli(port, ['topic', 'delete', 'b', '--if-exists', '-y'])).code).toBe(0);
    expect((await cli(port, ['topic', 'create', 'x', '-p', 'many'])).code).toBe(2);
  });

  test('fails immediately with advice if no broker is listening', async () => {
    const result = await cli(1, ['topic', 'list']);
    expect(result.code).toBe(1);
    expect(result.stderr).toContain('no connection to 127.0.0.1:1: connect ECONNREFUSED');
    expect(result.stderr).toContain('samsa doctor');
  });
});

describe('samsa produce and consume', () => {
  test('input lines with keys are partitioned by the murmur2 hash of the key, and can be read back with consume', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 't', '-p', '3']);
    const lines = Array.from({ length: 10 }, (_, i) => `k${i + 1}:v${i + 1}`);
    expect((await cli(port, ['produce', 't', '-K', ':', '-H', 'h=x'], { stdin: lines.join('\n') })).code).toBe(0);
    const { stdout } = await cli(port, ['consume', 't', '-e', '-f', '%t %p %o %k %s %h\\n']);
    // The partitions that kafka-console-producer chooses for these keys in a three-partition topic.
    expect(stdout.trimEnd().split('\n').sort()).toEqual([
      't 0 0 k2 v2 h=x',
      't 0 1 k5 v5 h=x',
      't 1 0 k3 v3 h=x',
      't 1 1 k4 v4 h=x',
      't 1 2 k6 v6 h=x',
      't 1 3 k7 v7 h=x',
      't 1 4 k10 v10 h=x',
      't 2 0 k1 v1 h=x',
      't 2 1 k8 v8 h=x',
      't 2 2 k9 v9 h=x',
    ]);
    expect((await cli(port, ['consume', 't', '-p', '1', '-o', '-2', '-e'])).stdout).toBe('v7\nv10\n');
    expect((await cli(port, ['consume', 't', '-p', '1', '-o', '3', '-c', '1'])).stdout).toBe('v7\n');
    expect((await cli(port, ['consume', 't', '-p', '3', '-e'])).stderr).toBe(
      'samsa: t has no partition 3; its partition count is 3\n',
    );
  });

  test('JSON messages consumed from one topic can be produced to another topic, including binary values and tombstones', async () => {
    const { port } = await startTestBroker({ 'log.retention.ms': '-1' });
    const messages = [
      { key: 'a', value: 'text', headers: { h: ['1', '2'] }, timestamp: 1_700_000_000_123 },
      { key: null, value: { base64: '/wD+' }, headers: {}, timestamp: 1_700_000_000_124 },
      { key: 'a', value: null, headers: {}, timestamp: 1_700_000_000_125 },
    ];
    const stdin = messages.map((message) => `${JSON.stringify(message)}\n`).join('');
    expect(JSON.parse((await cli(port, ['produce', 'one', '--json'], { stdin })).stdout)).toEqual({
      topic: 'one',
      written: 3,
    });
    const copied = (await cli(port, ['consume', 'one', '-e', '--json'])).stdout;
    await cli(port, ['produce', 'two', '--json', '-z', 'zstd'], { stdin: copied });
    const { stdout } = await cli(port, ['consume', 'two', '-e', '--json']);
    expect(
      stdout
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual(messages.map((message, offset) => ({ topic: 'two', partition: 0, offset, ...message })));
  });

  test('with --empty-as-null an empty value becomes a tombstone', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['produce', 't', '-K', '=', '-Z'], { stdin: 'k=\n' });
    expect((await cli(port, ['consume', 't', '-e', '-f', '%k %S %s\\n'])).stdout).toBe('k -1 NULL\n');
  });

  test('invalid JSON is reported with its line number, and later lines are not written', async () => {
    const { port } = await startTestBroker();
    const result = await cli(port, ['produce', 't', '--json'], { stdin: '{"value":"a"}\nnonsense\n' });
    expect(result.code).toBe(2);
    expect(result.stderr).toMatch(/^samsa: line 2 is not JSON/);
  });

  test('valid JSON that does not describe a message is reported with its line number, and text-mode flags are rejected', async () => {
    const { port } = await startTestBroker();
    const result = await cli(port, ['produce', 't', '--json'], { stdin: '{"value":"a"}\n{"value":{"id":1}}\n' });
    expect(result.code).toBe(2);
    expect(result.stderr).toMatch(/^samsa: line 2: value is an object, which is not valid/);
    expect((await cli(port, ['produce', 't', '--json', '-k', 'a'], { stdin: '{}' })).code).toBe(2);
    expect((await cli(port, ['consume', 't', '-e'])).stdout).toBe('');
  });

  test('empty delimiters are rejected', async () => {
    const { port } = await startTestBroker();
    for (const flag of ['-D', '-K']) {
      expect(await cli(port, ['produce', 't', flag, ''], { stdin: 'a\n' })).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('must not be empty'),
      });
    }
  });

  test('a signal stops a command that is waiting for input', async () => {
    const { port } = await startTestBroker();
    const stdin = new PassThrough();
    const stop = new AbortController();
    await cli(port, ['topic', 'create', 't']);
    const produced = cli(port, ['produce', 't'], { stdin: Object.assign(stdin, { isTTY: true }), signal: stop.signal });
    stdin.write('a\n');
    expect((await cli(port, ['consume', 't', '-c', '1'])).stdout).toBe('a\n');
    stop.abort();
    expect(await produced).toMatchObject({ code: 1, stderr: expect.stringContaining('This run wrote 1 record.') });
  });

  test('tail prints the last messages of each partition, and then prints new messages as they arrive', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['produce', 't'], { stdin: '1\n2\n3\n' });
    expect((await cli(port, ['tail', 't', '-n', '2', '--no-follow'])).stdout).toBe('2\n3\n');
    const stop = new AbortController();
    let produced: Promise<unknown> | undefined;
    const tailed = cli(port, ['tail', 't', '-n', '1'], {
      signal: stop.signal,
      onOutput: (text) => {
        if (text === '3\n') produced = cli(port, ['produce', 't'], { stdin: '4\n' });
        if (text === '3\n4\n') stop.abort();
      },
    });
    expect(await tailed).toMatchObject({ stdout: '3\n4\n', code: 0 });
    await produced;
  });
});

describe('samsa group', () => {
  test('a member commits the offsets of the messages it printed, and the group can then be described, reset and deleted', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['produce', 't'], { stdin: 'a\nb\nc\nd\n' });
    expect((await cli(port, ['consume', 't', '-G', 'g', '-c', '3'])).stdout).toBe('a\nb\nc\n');
    const [described] = JSON.parse((await cli(port, ['group', 'describe', 'g', '--json'])).stdout);
    expect(described).toMatchObject({
      group: 'g',
      state: 'Empty',
      members: [],
      offsets: [{ topic: 't', partition: 0, offset: 3, end: 4, lag: 1, member: null }],
    });
    expect((await cli(port, ['consume', 't', '-G', 'g', '-e'])).stdout).toBe('d\n');
    expect((await cli(port, ['group', 'reset', 'g', '--to', '-2', '--dry-run', '--json'])).stdout).toContain('"to": 2');
    expect((await cli(port, ['group', 'reset', 'g', '--to', '1'])).code).toBe(0);
    expect((await cli(port, ['consume', 't', '-G', 'g', '-e'])).stdout).toBe('b\nc\nd\n');
    expect(JSON.parse((await cli(port, ['group', 'list', '--json'])).stdout)).toEqual([
      { group: 'g', type: 'consumer', protocol: 'consumer', state: 'Empty', coordinator: 1, members: 0, lag: 0 },
    ]);
    expect((await cli(port, ['group', 'delete', 'g'])).stdout).toBe('g deleted\n');
    expect((await cli(port, ['group', 'describe', 'g'])).stderr).toMatch(/^samsa: GROUP_ID_NOT_FOUND/);
  });

  test('two members share the partitions, and the remaining member takes over when one leaves', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 't', '-p', '2']);
    const seen: string[] = [];
    const members = ['m1', 'm2'].map((name) => {
      const stop = new AbortController();
      const args = ['consume', 't', '-G', 'g', '-f', `${name}:%p:%s\\n`, '-X', 'heartbeat.interval.ms=50'];
      const run = cli(port, args, {
        signal: stop.signal,
        onOutput: (text) => {
          seen.push(...text.trimEnd().split('\n').slice(seen.length));
          if (seen.length === 2) stop.abort();
        },
      });
      return { stop, run };
    });
    const owners = async () => {
      const { code, stdout } = await cli(port, ['group', 'describe', 'g', '--json']);
      // The group does not exist until the first member has joined.
      if (code !== 0) return [];
      const [group] = JSON.parse(stdout);
      return group.members.map((member: { partitions: unknown[] }) => member.partitions.length);
    };
    await until(async () => JSON.stringify(await owners()) === '[1,1]');
    members[0]!.stop.abort();
    await members[0]!.run;
    await until(async () => JSON.stringify(await owners()) === '[2]');
    for (const partition of ['0', '1']) await cli(port, ['produce', 't', '-p', partition], { stdin: 'x\n' });
    await members[1]!.run;
    expect(seen.sort()).toEqual(['m2:0:x', 'm2:1:x']);
  });

  test('consume with a group rejects --partition and fails immediately if the topic is missing', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 't']);
    expect(await cli(port, ['consume', 't', '-G', 'g', '-p', '0'])).toMatchObject({ code: 2 });
    const missing = await cli(port, ['consume', 'nothing', '-G', 'g']);
    expect(missing.stderr).toMatch(/^samsa: UNKNOWN_TOPIC_OR_PARTITION: there is no topic nothing/);
  });

  test('a member commits the offsets of the messages it printed and leaves the group when its output is closed', {
    tags: 'long',
  }, async () => {
    const { port } = await startTestBroker();
    await cli(port, ['produce', 't'], { stdin: 'a\nb\n' });
    const member = spawn(process.execPath, [MAIN, 'consume', 't', '-G', 'g', '-b', `127.0.0.1:${port}`]);
    await once(member.stdout, 'data');
    // No more records arrive, so no write will fail. The member has to detect the closed pipe by other means.
    member.stdout.destroy();
    expect(await once(member, 'exit')).toEqual([0, null]);
    const [group] = JSON.parse((await cli(port, ['group', 'describe', 'g', '--json'])).stdout);
    expect(group).toMatchObject({ members: [], offsets: [{ offset: 2 }] });
  });

  test('refuses to reset the offsets of a group with active members', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['produce', 't'], { stdin: 'a\n' });
    const stop = new AbortController();
    const member = cli(port, ['consume', 't', '-G', 'g'], {
      signal: stop.signal,
      onOutput: () => {
        refused ??= cli(port, ['group', 'reset', 'g', '--to', 'earliest', '-t', 't']).finally(() => stop.abort());
      },
    });
    let refused: ReturnType<typeof cli> | undefined;
    await member;
    expect((await refused!).stderr).toMatch(/^samsa: NON_EMPTY_GROUP: group g has members/m);
  });
});

describe('samsa config', () => {
  test('shows config sources, and sets, appends and unsets values', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['topic', 'create', 't', '-c', 'cleanup.policy=compact']);
    expect((await cli(port, ['config', 'get', 'topic', 't'])).stdout).toBe('cleanup.policy=compact  (topic)\n');
    await cli(port, ['config', 'set', 'topic', 't', 'cleanup.policy=delete', '--append']);
    const entries = JSON.parse((await cli(port, ['config', 'get', 'topic', 't', '--all', '--json'])).stdout);
    const byName = new Map(entries.map((entry: { name: string }) => [entry.name, entry]));
    expect(byName.get('cleanup.policy')).toMatchObject({ value: 'compact,delete', source: 'topic' });
    expect(byName.get('retention.ms')).toMatchObject({ value: '604800000', source: 'default' });
    await cli(port, ['config', 'unset', 'topic', 't', 'cleanup.policy']);
    expect((await cli(port, ['config', 'get', 'topic', 't'])).stdout).toMatch(/^nothing is set/);
    await cli(port, ['config', 'set', 'broker', '1', 'log.cleaner.threads=2']);
    expect((await cli(port, ['config', 'get', 'broker', '1'])).stdout).toContain('log.cleaner.threads=2  (broker)');
  });

  test('reports an invalid resource type, resource name or config value', async () => {
    const { port } = await startTestBroker();
    expect((await cli(port, ['config', 'get', 'table', 't'])).stderr).toContain("invalid config resource type 'table'");
    expect((await cli(port, ['config', 'get', 'broker', 'first'])).stderr).toContain("'first' is not a broker ID");
    await cli(port, ['topic', 'create', 't']);
    const refused = await cli(port, ['config', 'set', 'topic', 't', 'retention.ms=soon']);
    expect(refused).toMatchObject({ code: 1, stdout: '' });
    expect(refused.stderr).toMatch(/^samsa: INVALID_CONFIG: .*retention\.ms/);
  });
});

describe('samsa acl, user and cluster', () => {
  const AUTHORIZED = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  };

  test('adds, lists and removes ACLs', async () => {
    const { port } = await startTestBroker(AUTHORIZED);
    const rule = ['--topic', 'orders-', '--prefix', '--principal', 'alice'];
    expect((await cli(port, ['acl', 'add', ...rule, '-o', 'read,describe'])).stdout).toBe('2 added\n');
    expect(JSON.parse((await cli(port, ['acl', 'list', '--principal', 'User:alice', '--json'])).stdout)).toEqual(
      ['read', 'describe'].map((operation) => ({
        principal: 'User:alice',
        permission: 'allow',
        operation,
        resource: 'topic',
        pattern: 'prefixed',
        name: 'orders-',
        host: '*',
      })),
    );
    expect((await cli(port, ['acl', 'remove', ...rule, '-o', 'read'])).stdout).toBe('1 removed\n');
    const rules = ['--topic', 'orders', '--principal', 'alice'];
    for (const kind of [[], ['--deny']]) await cli(port, ['acl', 'add', ...rules, '-o', 'read', ...kind]);
    expect((await cli(port, ['acl', 'remove', ...rules])).stdout).toBe('1 removed\n');
    const left = JSON.parse((await cli(port, ['acl', 'list', '--topic', 'orders', '--json'])).stdout);
    expect(left).toMatchObject([{ permission: 'deny' }]);
    expect((await cli(port, ['acl', 'remove', '--principal', 'alice', '--prefix', '--deny'])).stdout).toBe(
      '0 removed\n',
    );
    expect((await cli(port, ['acl', 'remove', ...rules, '--deny'])).stdout).toBe('1 removed\n');
    expect((await cli(port, ['acl', 'add', ...rules, '-o', 'read', '--host', 'localhost'])).stderr).toContain(
      'IP address',
    );
    expect((await cli(port, ['acl', 'remove'])).stderr).toContain('confirm with --yes');
    expect((await cli(port, ['acl', 'remove', '--yes'])).stdout).toBe('1 removed\n');
    expect((await cli(port, ['acl', 'add', '--topic', 't', '--principal', 'a', '-o', 'fly'])).stderr).toContain(
      "'fly' is not a valid operation",
    );
  });

  test('adds and removes users and quotas', async () => {
    const { port } = await startTestBroker();
    await cli(port, ['user', 'add', 'alice'], { stdin: 'secret\n' });
    await cli(port, [
      'user',
      'add',
      'alice',
      '--mechanism',
      'scram-sha-256',
      '--password',
      'x',
      '--iterations',
      '8192',
    ]);
    expect(JSON.parse((await cli(port, ['user', 'list', '--json'])).stdout)).toEqual([
      { user: 'alice', mechanism: 'SCRAM-SHA-256', iterations: 8192 },
      { user: 'alice', mechanism: 'SCRAM-SHA-512', iterations: 4096 },
    ]);
    expect((await cli(port, ['user', 'remove', 'alice'])).code).toBe(0);
    expect((await cli(port, ['user', 'remove', 'alice'])).stderr).toMatch(/^samsa: RESOURCE_NOT_FOUND/);
    const set = await cli(port, ['user', 'quota', '-u', 'alice', 'producer_byte_rate=1000', '--json']);
    expect(JSON.parse(set.stdout)).toEqual([
      { user: 'alice', 'client-id': null, ip: null, quota: 'producer_byte_rate', value: 1000 },
    ]);
    expect(
      JSON.parse((await cli(port, ['user', 'quota', '-u', 'alice', 'producer_byte_rate=', '--json'])).stdout),
    ).toEqual([]);
  });

  test('describes the cluster, its features, its quorum and its log directories', async () => {
    const { port, directory } = await startTestBroker();
    expect(JSON.parse((await cli(port, ['cluster', 'describe', '--json'])).stdout)).toMatchObject({
      controllerId: 1,
      brokers: [{ broker: 1, host: '127.0.0.1', port, rack: null }],
    });
    expect((await cli(port, ['cluster', 'features'])).stdout).toMatch(
      new RegExp(`metadata\\.version +7 +${NEW_CLUSTER_VERSION} +${NEW_CLUSTER_VERSION}`),
    );
    expect(JSON.parse((await cli(port, ['cluster', 'quorum', '--json'])).stdout)).toMatchObject({
      leaderId: 1,
      replicas: [{ node: 1, role: 'leader', lag: 0 }],
    });
    expect(JSON.parse((await cli(port, ['cluster', 'log-dirs', '--json'])).stdout)).toMatchObject([
      { broker: 1, directory, error: null },
    ]);
  });
});

async function until(isSo: () => Promise<boolean>): Promise<void> {
  // No sleep is needed: each poll waits for a round trip to the broker.
  for (let tries = 0; tries < 2000; tries++) if (await isSo()) return;
  throw new Error('it did not become so');
}
