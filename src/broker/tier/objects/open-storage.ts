/** Opens the remote segment storage from the broker configuration. */
import type { BrokerConfig } from '../../config/broker-config.ts';
import { openStore, type StorePorts } from '../stores/open-store.ts';
import type { Store } from '../stores/store.ts';
import { SegmentStorage, type SegmentStorageOptions } from './segment-storage.ts';

export interface StoragePorts
  extends StorePorts,
    Pick<SegmentStorageOptions, 'logger' | 'buffers' | 'blockBytes' | 'pace'> {
  /** Overrides the store configured by `samsa.remote.storage`, for simulations. */
  readonly store?: Store | undefined;
}

/** The cache is in the first log directory. Throws a `StoreError` for invalid settings. */
export async function openSegmentStorage(config: BrokerConfig, ports: StoragePorts): Promise<SegmentStorage> {
  return new SegmentStorage({
    ...ports,
    store: ports.store ?? (await openStore(config, ports)),
    cacheDirectory: config.logDirs[0]!,
    cacheBytes: config.samsaRemoteStorageCacheBytes,
  });
}
