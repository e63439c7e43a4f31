import { expect, test } from 'vitest';
import { rejectBrowsers } from '../../src/cli/test-mode/browser-check.ts';

test.each([
  // Each case lists a Host header, whether it is allowed when the server is bound to a loopback address, and whether it
  // is allowed when the server is bound to all addresses.
  ['127.0.0.1:8083', true, true],
  ['[::1]:8083', true, true],
  ['LOCALHOST:8083', true, true],
  ['kafka:8083', false, true],
  ['host.docker.internal', false, true],
  ['kafka.ci.svc.cluster.local', false, true],
  ['evil.local:8083', false, false],
  ['evil.LOCAL.', false, false],
  ['cluster.local', false, false],
  ['localhost.example.com', false, false],
])(
  'the Host header %s is allowed or rejected depending on the address that the server is bound to',
  (host, onLoopback, onAll) => {
    const isAllowed = (address: string): boolean => {
      try {
        rejectBrowsers({ host }, address, address);
        return true;
      } catch {
        return false;
      }
    };
    expect(['127.0.0.1', '::1', '0.0.0.0'].map(isAllowed)).toEqual([onLoopback, onLoopback, onAll]);
  },
);

test('the host name passed to --control is accepted in the Host header, because the startup output tells clients to use it', () => {
  expect(() => rejectBrowsers({ host: 'laptop.local:8083' }, 'laptop.local', '127.0.1.1')).not.toThrow();
});

test('a browser request that addresses the server by a service name is rejected', () => {
  const headers = { host: 'kafka:8083', 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64)' };
  expect(() => rejectBrowsers(headers, '0.0.0.0', '0.0.0.0')).toThrow('rejects browsers that use the name kafka');
});
