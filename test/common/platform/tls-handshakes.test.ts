import { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { TlsFront } from '../../../src/common/platform/network/tls-front.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';

test('a client with many addresses in one IPv6 /64 evicts only its own pending handshakes', () => {
  const identity = authority().issue({ CN: 'broker' });
  const tls = { ...identity, minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', clientAuth: 'none' } as const;
  const front = new TlsFront(tls, new StoppedClock(), 3);
  onTestFinished(() => front.stop());
  const evicted: string[] = [];
  const addresses = ['::ffff:192.0.2.1', '2001:db8::1', '2001:db8::2', '2001:db8::3', '2001:db8::4'];
  for (const address of addresses) {
    const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value: address });
    front.begin(socket, { done: () => {}, failed: () => void evicted.push(address) });
  }
  expect(evicted).toEqual(['2001:db8::1', '2001:db8::2']);
});
