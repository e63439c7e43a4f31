import { expect } from 'vitest';
import { supportedFeatures } from '../../src/broker/metadata/features.ts';
import * as api from './apis.ts';
import type { RawClient } from './raw-client.ts';

export const SECOND = 2;
export const UUIDS = { incarnation: 'AAAAAAAAAAAAAAAAAAAAyA', directory: 'AAAAAAAAAAAAAAAAAAAAyQ' };

/**
 * Registers broker 2, which exists only in the metadata and is not actually running. Resolves with its broker epoch.
 */
export async function registerSecondBroker(controller: RawClient, clusterId: string): Promise<number> {
  const registered = await controller.request(api.brokerRegistration, 4, {
    brokerId: SECOND,
    clusterId,
    incarnationId: UUIDS.incarnation,
    listeners: [{ name: 'PLAINTEXT', host: 'two', port: 9092, securityProtocol: 0 }],
    features: supportedFeatures,
    rack: null,
    logDirs: [UUIDS.directory],
    previousBrokerEpoch: -1,
  });
  expect(registered.errorCode).toBe(0);
  return registered.brokerEpoch;
}
