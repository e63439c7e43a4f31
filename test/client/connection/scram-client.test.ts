import { describe, expect, test } from 'vitest';
import { ScramClient } from '../../../src/client/connection/scram-client.ts';

describe('SCRAM client', () => {
  // The example exchange from RFC 7677, section 3.
  const NONCE = 'rOprNGfwEbeRWgbNEkqO';
  const SERVER_FIRST = 'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096';
  const FINAL =
    'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=';
  const SERVER_FINAL = 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=';

  test('produces the client messages from the RFC 7677 example', () => {
    const client = new ScramClient('SCRAM-SHA-256', 'user', 'pencil', NONCE);
    expect(client.first()).toBe(`n,,n=user,r=${NONCE}`);
    expect(client.final(SERVER_FIRST)).toBe(FINAL);
    expect(() => client.verify(SERVER_FINAL)).not.toThrow();
  });

  test('rejects a server that does not know the password or returns the wrong nonce', () => {
    const client = new ScramClient('SCRAM-SHA-256', 'user', 'pencil', NONCE);
    expect(() => client.final(SERVER_FIRST.replace('r=rOpr', 'r=other'))).toThrow('nonce');
    expect(() => client.final(SERVER_FIRST.replace('i=4096', 'i=1000000'))).toThrow('iteration count');
    client.final(SERVER_FIRST);
    expect(() => client.verify(SERVER_FINAL.replace('v=6', 'v=7'))).toThrow('invalid SCRAM server signature');
    expect(() => client.verify('e=other-error')).toThrow('rejected the authentication: other-error');
  });

  test("rejects fewer than 4,096 iterations, as Java's client does", () => {
    const client = new ScramClient('SCRAM-SHA-256', 'user', 'pencil', NONCE);
    expect(() => client.final(SERVER_FIRST.replace('i=4096', 'i=4095'))).toThrow(/4095.* 4096/);
  });

  test('escapes commas and equals signs in usernames', () => {
    expect(new ScramClient('SCRAM-SHA-512', 'a=b,c', 'x', 'n').first()).toBe('n,,n=a=3Db=2Cc,r=n');
  });
});
