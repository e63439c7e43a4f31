/** Opens the store configured by `samsa.remote.storage`. The S3 code is loaded only on demand. */
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Clock } from '../platform/clock.ts';
import type { FileSystem } from '../platform/files/file-system.ts';
import { DirectoryStore } from './directory-store.ts';
import { type OutageRetries, type Store, StoreError } from './store.ts';

/** The broker configs `samsa.remote.storage*`. */
export interface StoreSettings {
  readonly samsaRemoteStorage: string | null;
  readonly samsaRemoteStorageS3Endpoint?: string | null;
  readonly samsaRemoteStorageS3Region?: string | null;
  readonly samsaRemoteStorageS3PathStyle?: boolean | null;
  readonly samsaRemoteStorageS3AccessKeyId?: string | null;
  readonly samsaRemoteStorageS3SecretAccessKey?: string | null;
  readonly samsaRemoteStorageTimeoutMs: number;
  /** Not a broker config: tiered storage schedules its own retries. */
  readonly retries?: OutageRetries;
}

export interface StorePorts {
  readonly fs: FileSystem;
  readonly clock: Clock;
}

/**
 * Opens the configured store without contacting it, so that a broker can start while the store is down. Throws a
 * `StoreError` if the settings are invalid.
 */
export async function openStore(settings: StoreSettings, ports: StorePorts): Promise<Store> {
  const url = settings.samsaRemoteStorage ?? '';
  if (url.startsWith('file:///')) return new DirectoryStore(ports.fs, directoryOf(url), url);
  const [, bucket, folder = ''] = /^s3:\/\/([\w.-]+)(?:\/([^?#]*))?$/.exec(url) ?? [];
  // Omit the URL from the message, because a malformed one may contain a password.
  if (bucket === undefined) {
    throw invalid('samsa.remote.storage must have the form s3://bucket/prefix or file:///directory');
  }
  return openBucket(url, bucket, folder, settings, ports);
}

async function openBucket(
  name: string,
  bucket: string,
  folder: string,
  settings: StoreSettings,
  { clock }: StorePorts,
): Promise<Store> {
  const { env } = process;
  const region = settings.samsaRemoteStorageS3Region || env.AWS_REGION || env.AWS_DEFAULT_REGION || undefined;
  const endpoint =
    settings.samsaRemoteStorageS3Endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL || undefined;
  if (endpoint !== undefined && !(/^https?:\/\/[^@?#]+$/.test(endpoint) && URL.canParse(endpoint))) {
    throw invalid(
      'samsa.remote.storage.s3.endpoint must have the form https://host:port, without a user or a password',
    );
  }
  // Use path-style URLs if the bucket name contains a dot, because AWS's wildcard certificate would not match the
  // resulting host name.
  const isPathStyle = settings.samsaRemoteStorageS3PathStyle ?? (Boolean(endpoint) || bucket.includes('.'));

  const { samsaRemoteStorageS3AccessKeyId: accessKeyId, samsaRemoteStorageS3SecretAccessKey: secretAccessKey } =
    settings;
  if (!accessKeyId !== !secretAccessKey) {
    throw invalid(
      'set both samsa.remote.storage.s3.access.key.id and samsa.remote.storage.s3.secret.access.key, or neither',
    );
  }
  const credentials = accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : undefined;
  const prefix = folder === '' || folder.endsWith('/') ? folder : `${folder}/`;
  const { samsaRemoteStorageTimeoutMs: timeoutMs, retries } = settings;
  const { S3Store } = await import('./s3-store.ts');
  return new S3Store({ name, bucket, prefix, region, endpoint, isPathStyle, credentials, timeoutMs, clock, retries });
}

function invalid(message: string): StoreError {
  return new StoreError('invalid', message);
}

/** On Windows, a URL without a drive letter refers to the current drive, as a path in `log.dirs` does. */
export function directoryOf(url: string): string {
  return fileURLToPath(new URL(url.replace(/^file:\/\/(?=\/[^/])/, ''), pathToFileURL('/')));
}
