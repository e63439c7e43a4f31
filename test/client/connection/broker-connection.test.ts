import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { codec } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { peekRequest } from '../../../protocol/headers.ts';
import { metadataRequest } from '../../../protocol/schema/03-metadata.ts';
import { apiVersionsResponse } from '../../../protocol/schema/18-api-versions.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';

/**
 * Starts a fake broker that, like Apache Kafka 4.3, supports ApiVersions up to v4 and rejects later versions with a v0
 * response (KIP-511).
 */
async function startOldBroker(versions: number[]): Promise<number> {
  const apiKeys = [
    { apiKey: 3, minVersion: 0, maxVersion: 12 },
    { apiKey: 18, minVersion: 0, maxVersion: 4 },
  ];
  const server = createServer((socket) => {
    socket.on('data', (received: Buffer) => {
      const { apiVersion } = peekRequest(received.subarray(4));
      versions.push(apiVersion);
      const isKnown = apiVersion <= 4;
      const writer = new Writer();
      writer.int32(received.readInt32BE(8));
      const errorCode = isKnown ? ErrorCode.NONE : ErrorCode.UNSUPPORTED_VERSION;
      codec(apiVersionsResponse, isKnown ? apiVersion : 0).encode({ errorCode, apiKeys }, writer);
      const response = writer.toBuffer();
      const size = Buffer.alloc(4);
      size.writeInt32BE(response.length);
      socket.write(Buffer.concat([size, response]));
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test('falls back to an older ApiVersions version if the broker rejects the newest', async () => {
  const versions: number[] = [];
  const port = await startOldBroker(versions);
  const connection = await BrokerConnection.open(
    { host: '127.0.0.1', port, expected: { clusterId: 'c', nodeId: 1 } },
    clientConfig(new Map(), () => ''),
    { clock: new SystemClock(), random: systemRandom },
  );
  onTestFinished(() => connection.close());
  expect(versions).toEqual([5, 4]);
  expect(connection.versionOf(metadataRequest)).toBe(12);
});
