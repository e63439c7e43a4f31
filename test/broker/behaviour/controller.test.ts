import { describe, expect, it } from 'vitest';
import { codec } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { defaultPrincipalData } from '../../../protocol/schema/records/default-principal-data.ts';
import { responseHeader } from '../../../protocol/schema/response-header.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { supportedFeatures } from '../../../src/broker/metadata/features.ts';
import * as api from '../../support/apis.ts';
import { encodeFrame } from '../../support/raw-client.ts';
import { registerSecondBroker, SECOND, UUIDS } from '../../support/second-broker.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

const { NONE } = ErrorCode;

/** Starts broker 1 with a single-partition topic `orders`, and connects to both of its listeners. */
async function fresh(settings: Record<string, string> = {}) {
  const samsa = await startTestBroker({ ...WITH_CONTROLLER, ...settings });
  const client = await samsa.connect();
  const controller = await samsa.connect('CONTROLLER');
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }];
  const created = await client.request(api.createTopics, 7, { topics });
  return { samsa, client, controller, topicId: created.topics[0]!.topicId };
}

describe('a controller listener', () => {
  it('lists controllers in DescribeCluster, whereas a broker listener lists brokers', async () => {
    const { samsa, client, controller } = await fresh();
    const { port } = samsa.broker.boundListeners.find(({ name }) => name === 'CONTROLLER')!;
    const described = await controller.request(api.describeCluster, 2, { endpointType: 2 });
    expect(described).toMatchObject({
      errorCode: NONE,
      clusterId: samsa.broker.clusterId,
      controllerId: 1,
      brokers: [{ brokerId: 1, host: '127.0.0.1', port }],
    });
    // Error codes match Apache Kafka's.
    expect(await controller.request(api.describeCluster, 2, { endpointType: 1 })).toMatchObject({
      errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE,
      errorMessage: expect.stringMatching(/controller listener.* brokers/),
    });
    expect((await controller.request(api.describeCluster, 0, {})).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect(await client.request(api.describeCluster, 2, { endpointType: 3 })).toMatchObject({
      errorCode: ErrorCode.UNSUPPORTED_ENDPOINT_TYPE,
      errorMessage: expect.stringContaining('EndpointType is 3'),
    });
  });

  it('allocates producer ID blocks only to brokers with the current broker epoch', async () => {
    const { samsa, controller } = await fresh();
    const brokerEpoch = await registerSecondBroker(controller, samsa.broker.clusterId);
    const allocate = (epoch: number) =>
      controller.request(api.allocateProducerIds, 0, { brokerId: SECOND, brokerEpoch: epoch });
    const first = await allocate(brokerEpoch);
    const second = await allocate(brokerEpoch);
    expect([first.errorCode, first.producerIdLen, second.producerIdStart - first.producerIdStart]).toEqual([
      0, 1000, 1000,
    ]);
    expect((await allocate(brokerEpoch + 1)).errorCode).toBe(ErrorCode.STALE_BROKER_EPOCH);
  });

  it('keeps serving requests during shutdown until the other brokers have learned of the new partition leaders', async () => {
    const { samsa, controller } = await fresh({ 'broker.session.timeout.ms': '3600000' });
    const brokerEpoch = await registerSecondBroker(controller, samsa.broker.clusterId);
    const heartbeat = (currentMetadataOffset: number) =>
      controller.request(api.brokerHeartbeat, 1, { brokerId: SECOND, brokerEpoch, currentMetadataOffset });
    expect(await heartbeat(brokerEpoch)).toMatchObject({ errorCode: NONE, isFenced: false });
    const stopped = samsa.broker.stop();
    // Report a metadata offset higher than any that the metadata log reaches in this test.
    expect((await heartbeat(1_000_000)).errorCode).toBe(NONE);
    await stopped;
  });

  it('handles a request forwarded in an Envelope as if the client had sent it directly', async () => {
    const { controller, client } = await fresh();
    const principal = new Writer();
    principal.int16(0);
    codec(defaultPrincipalData, 0).encode({ type: 'User', name: 'alice', tokenAuthenticated: false }, principal);
    const topics = [{ name: 'forwarded', numPartitions: 1, replicationFactor: 1 }];
    const send = (requestData: Buffer, requestPrincipal: Buffer | null = principal.toBuffer()) =>
      controller.request(api.envelope, 0, {
        requestData,
        requestPrincipal,
        clientHostAddress: Buffer.from([127, 0, 0, 1]),
      });
    const { errorCode, responseData } = await send(encodeFrame(api.createTopics[0], 7, 42, { topics }));
    expect(errorCode).toBe(NONE);
    const reader = new Reader(responseData!);
    expect(codec(responseHeader, 1).decode(reader).correlationId).toBe(42);
    expect(codec(api.createTopics[1], 7).decode(reader).topics[0]).toMatchObject({ name: 'forwarded', errorCode: 0 });
    const { topics: found } = await client.request(api.metadata, 12, { topics: [{ name: 'forwarded' }] });
    expect(found[0]?.errorCode).toBe(NONE);

    expect((await send(Buffer.from('not a request'))).errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION);
    expect((await send(encodeFrame(api.describeCluster[0], 2, 1, {}))).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect((await send(Buffer.alloc(0), null)).errorCode).toBe(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE);
  });

  it('rejects invalid broker registrations as Kafka does', async () => {
    const { samsa, controller } = await fresh();
    const register = async (more: object) => {
      const response = await controller.request(api.brokerRegistration, 4, {
        brokerId: SECOND,
        clusterId: samsa.broker.clusterId,
        incarnationId: UUIDS.incarnation,
        features: supportedFeatures,
        rack: null,
        logDirs: [UUIDS.directory],
        ...more,
      });
      return response.errorCode;
    };
    expect(await register({ clusterId: 'other' })).toBe(ErrorCode.INCONSISTENT_CLUSTER_ID);
    expect(await register({ brokerId: 1 })).toBe(ErrorCode.DUPLICATE_BROKER_REGISTRATION);
    expect(await register({ logDirs: [] })).toBe(ErrorCode.INVALID_REGISTRATION);
    expect(await register({ features: [] })).toBe(ErrorCode.INVALID_REGISTRATION);
    expect(await register({ isMigratingZkBroker: true })).toBe(ErrorCode.BROKER_ID_NOT_REGISTERED);
    const tooOld = [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 29 }];
    expect(await register({ features: tooOld })).toBe(ErrorCode.UNSUPPORTED_VERSION);
  });
});
