import { expect, test } from 'vitest';
import { SASL_AUTHENTICATE } from '../../protocol/schema/36-sasl-authenticate.ts';
import { LocalRequests } from '../../src/client/local/local-requests.ts';
import { isCollected } from '../support/garbage.ts';

test('an open session does not keep the response that opened it', async () => {
  const requests = new LocalRequests({
    // A correlation ID, no error, an empty error message and no bytes.
    serve: () => [Buffer.alloc(12)],
    clientId: 'test',
    identity: { listenerName: 'PLAINTEXT', securityProtocol: 'PLAINTEXT', clientHost: '127.0.0.1', clientPort: 1 },
    maxRequestBytes: 1000,
  });
  const session = new AbortController();
  const response = new WeakRef(await requests.send(SASL_AUTHENTICATE, 0, {}, session.signal, true));
  expect(await isCollected(response)).toBe(true);
  await requests.close();
});
