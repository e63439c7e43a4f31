import { expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

test('if --mechanism is omitted, no old password remains valid after samsa user add or samsa user remove', async () => {
  await using broker = await startBroker({ init: { users: [{ name: 'ada', password: 'old' }] } });
  const user = async (...args: string[]) => JSON.parse((await cli(broker.port, ['user', ...args, '--json'])).stdout);
  await user('add', 'ada', '--password', 'new', '--iterations', '5000');
  expect(await user('list')).toEqual([
    { user: 'ada', mechanism: 'SCRAM-SHA-256', iterations: 5000 },
    { user: 'ada', mechanism: 'SCRAM-SHA-512', iterations: 5000 },
  ]);
  await user('remove', 'ada');
  expect(await user('list')).toEqual([]);
});

test('samsa user remove refuses to remove the credential that it authenticates with', async () => {
  const configs = { 'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT' };
  await using broker = await startBroker({
    configs: { ...configs, 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' },
    init: { users: [{ name: 'ada', password: 'secret' }] },
  });
  const properties = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-512', 'sasl.username=ada'];
  const login = [...properties, 'sasl.password=secret'].flatMap((property) => ['-X', property]);

  expect((await cli(broker.port, ['user', 'remove', 'ada', ...login])).stderr).toContain('lock yourself out');
  const other = ['user', 'remove', 'ada', '--mechanism', 'SCRAM-SHA-256'];
  expect(await cli(broker.port, [...other, ...login])).toMatchObject({ code: 0 });
});

test('samsa user refuses names that match nobody, and corrects a quota that has one meaning', async () => {
  await using broker = await startBroker();
  const user = (...args: string[]) => cli(broker.port, ['user', ...args]);
  expect((await user('add', 'bob ', '--password', 'secret')).stderr).toContain('Write it as "bob"');
  expect((await user('quota', '-u', 'ann,bob', 'producer_byte_rate=9')).stderr).toContain('one name at a time');

  await user('quota', '-u', 'User:ann', 'producer_byte_rate=9');
  expect(JSON.parse((await user('quota', '--json')).stdout)).toMatchObject([{ user: 'ann', value: 9 }]);
});
