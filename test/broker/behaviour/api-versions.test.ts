import { describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { errorName } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

/** The APIs that Apache Kafka 4.4.0 advertises with no metrics reporter configured, as `key:lowest-highest`. */
const OF_KAFKA = {
  PLAINTEXT:
    '0:0-13 1:4-18 2:1-11 3:0-13 8:2-10 9:1-10 10:0-6 11:0-9 12:0-4 13:0-5 14:0-5 15:0-6 16:0-5 17:0-1 18:0-5 19:2-7 ' +
    '20:1-6 21:0-2 22:0-5 23:2-4 24:0-5 25:0-4 26:0-5 27:1-2 28:0-6 29:1-3 30:1-3 31:1-3 32:1-4 33:0-2 34:1-2 35:1-5 ' +
    '36:0-2 37:0-3 38:1-3 39:1-2 40:1-2 41:1-3 42:0-3 43:0-2 44:0-1 45:0-1 46:0-0 47:0-0 48:0-1 49:0-1 50:0-0 51:0-0 ' +
    '55:0-2 57:0-2 60:0-2 61:0-0 64:0-0 65:0-0 66:0-2 68:0-1 69:0-1 74:0-1 75:0-0 76:1-1 77:1-1 78:1-2 79:1-2 80:0-1 ' +
    '81:0-0 83:0-0 84:0-0 85:0-1 86:0-0 87:0-1 88:0-1 89:0-1 90:0-1 91:0-0 92:0-0 93:0-0 94:0-0',
  CONTROLLER:
    '1:4-18 17:0-1 18:0-5 19:2-7 20:1-6 29:1-3 30:1-3 31:1-3 32:1-4 33:0-2 36:0-2 37:0-3 38:1-3 39:1-2 40:1-2 41:1-3 ' +
    '43:0-2 44:0-1 45:0-1 46:0-0 49:0-1 50:0-0 51:0-0 52:0-2 53:0-1 54:0-1 55:0-2 56:2-3 57:0-2 58:0-0 59:0-1 60:0-2 ' +
    '62:0-4 63:0-2 64:0-0 67:0-0 70:0-0 73:0-0 80:0-1 81:0-0 82:0-0 94:0-0',
};
/** The API keys and versions of GetTelemetrySubscriptions and PushTelemetry. */
const TELEMETRY = ['71:0-0', '72:0-0'];

async function listed(client: RawClient): Promise<string[]> {
  const software = { clientSoftwareName: 'raw', clientSoftwareVersion: '1' };
  const { apiKeys } = await client.request(api.apiVersions, 4, software);
  return apiKeys.map(({ apiKey, minVersion, maxVersion }) => `${apiKey}:${minVersion}-${maxVersion}`);
}

describe('the APIs listed by ApiVersions', () => {
  it.each(['PLAINTEXT', 'CONTROLLER'] as const)(
    "on the %s listener are a subset of Apache Kafka's APIs, with the same version ranges",
    async (listener) => {
      const samsa = await startTestBroker(WITH_CONTROLLER);
      const ofKafka = new Set(OF_KAFKA[listener].split(' '));
      const apis = await listed(await samsa.connect(listener));
      expect(apis.filter((one) => !ofKafka.has(one))).toEqual([]);
      expect(apis.length).toBeGreaterThan(35);
    },
  );

  it('include the telemetry APIs while the cluster has a client metrics subscription', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const alter = (configOperation: 0 | 1) =>
      client.request(api.incrementalAlterConfigs, 1, {
        resources: [
          {
            resourceType: ConfigResourceType.CLIENT_METRICS,
            resourceName: 'all',
            configs: [{ name: 'metrics', configOperation, value: configOperation === 0 ? '*' : null }],
          },
        ],
      });
    const telemetry = async () => (await listed(client)).filter((one) => TELEMETRY.includes(one));
    expect(await telemetry()).toEqual([]);
    await alter(0);
    expect(await telemetry()).toEqual(TELEMETRY);
    await alter(1);
    expect(await telemetry()).toEqual([]);
  });
});

describe('the cluster ID and node ID that a client sends in ApiVersions (KIP-1242)', () => {
  const software = { clientSoftwareName: 'raw', clientSoftwareVersion: '1' };
  const OTHER_CLUSTER = 'b3RoZXJvdGhlcm90aGVybw';

  async function expecting(client: RawClient, node: { clusterId?: string; nodeId?: number }): Promise<string> {
    return errorName((await client.request(api.apiVersions, 5, { ...software, ...node })).errorCode);
  }

  it('must match this broker; otherwise the client is told to rebootstrap', async () => {
    const samsa = await startTestBroker();
    const { clusterId } = samsa.broker;
    const client = await samsa.connect();
    expect(await expecting(client, {})).toBe('NONE');
    expect(await expecting(client, { clusterId, nodeId: 1 })).toBe('NONE');
    expect(await expecting(client, { clusterId, nodeId: 2 })).toBe('REBOOTSTRAP_REQUIRED');
    expect(await expecting(client, { clusterId: OTHER_CLUSTER, nodeId: 1 })).toBe('REBOOTSTRAP_REQUIRED');
  });

  it('must be sent together, or the request is invalid', async () => {
    const client = await (await startTestBroker()).connect();
    expect(await expecting(client, { nodeId: 1 })).toBe('INVALID_REQUEST');
    expect(await expecting(client, { clusterId: OTHER_CLUSTER })).toBe('INVALID_REQUEST');
  });

  it('are not checked when the request is sent to a controller', async () => {
    const client = await (await startTestBroker(WITH_CONTROLLER)).connect('CONTROLLER');
    expect(await expecting(client, { clusterId: OTHER_CLUSTER, nodeId: 2 })).toBe('NONE');
    expect(await expecting(client, { nodeId: 1 })).toBe('INVALID_REQUEST');
  });
});
