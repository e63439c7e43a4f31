/** Converts AWS SDK errors to a `StoreError` that includes troubleshooting advice. */
import { HttpFailure, ProxyRefusal } from '../platform/network/http-client.ts';
import { StoreError, type StoreErrorKind } from './store.ts';

/** The fields that the AWS SDK adds to an error when the server responded to the request. */
interface SdkError extends Error {
  readonly Code?: string;
  readonly $response?: { readonly statusCode: number; readonly headers: Readonly<Record<string, string>> };
}

const KEYS = ['denied', 'Check samsa.remote.storage.s3.access.key.id and its secret, or the AWS_ variables'] as const;
const REGION = [
  'invalid',
  "Set AWS_REGION, or a broker's samsa.remote.storage.s3.region, to the bucket's region",
] as const;
const FULL = ['full', 'Free up space there, or shorten topic retention'] as const;
export const NOT_S3 = 'Check that samsa.remote.storage.s3.endpoint is an S3 server, and that no proxy intercepts it';
/** The error kind and advice for each S3 error code or HTTP status. */
const FAILURES: Readonly<Record<string, readonly [StoreErrorKind, advice: string]>> = {
  NoSuchBucket: ['invalid', 'Create the bucket, or correct samsa.remote.storage'],
  InvalidAccessKeyId: KEYS,
  SignatureDoesNotMatch: KEYS,
  ExpiredToken: KEYS,
  RequestTimeTooSkewed: ['denied', "Correct this machine's clock"],
  AuthorizationHeaderMalformed: REGION,
  QuotaExceeded: FULL,
  XMinioAdminBucketQuotaExceeded: FULL,
  BadDigest: ['failed', 'The data was corrupted in transit: check the network and any proxy'],
  200: ['invalid', NOT_S3],
  301: REGION,
  403: ['denied', 'Allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket for these credentials'],
  507: FULL,
};

/** Extracts the HTTP status and the S3 error code from an SDK error, if the server responded. */
export function responseOf(error: unknown): {
  readonly status?: number | undefined;
  readonly code?: string | undefined;
} {
  const failure: SdkError | undefined = error instanceof Error ? error : undefined;
  return { status: failure?.$response?.statusCode, code: failure?.Code };
}

/** The statuses with which a server or a proxy reports a temporary failure or throttling. */
const TRANSIENT_STATUSES: ReadonlySet<number | undefined> = new Set([408, 429, 500, 502, 503, 504]);

/** Whether a failed request may succeed later, without any change of the settings. */
export function isTransient(error: unknown): boolean {
  if (error instanceof ProxyRefusal) return TRANSIENT_STATUSES.has(error.status);
  if (error instanceof HttpFailure) return true;
  const { status, code } = responseOf(error);
  // S3 reports a stalled upload with status 400, and may report a failure to complete an upload with status 200.
  return TRANSIENT_STATUSES.has(status) || ['RequestTimeout', 'InternalError', 'SlowDown'].includes(code ?? '');
}

/**
 * Converts a failed request to a `StoreError`. Only the code and message of the error response are included, and no
 * `cause` is attached, because the other fields can echo the request, including its session token.
 * @param what the failed action, such as `cannot read KEY in STORE`
 */
export function requestFailure(what: string, error: unknown): StoreError {
  if (error instanceof ProxyRefusal) return new StoreError('unreachable', `${what}: ${error.message}`);
  if (error instanceof HttpFailure) {
    const advice = 'and verify samsa.remote.storage.s3.endpoint';
    return new StoreError('unreachable', `${what}: ${error.message}, ${advice}`, { cause: error });
  }
  const { Code: code, $response: response, message }: SdkError = error instanceof Error ? error : new Error(`${error}`);
  if (response === undefined) return new StoreError('failed', `${what}: ${message}`);
  const { statusCode: status, headers } = response;
  const [kind, advice] = FAILURES[code ?? ''] ?? FAILURES[status] ?? ['failed', "See the store's own log or status"];
  const region = advice === REGION[1] ? headers['x-amz-bucket-region'] : undefined;
  // The SDK substitutes `UnknownError` for a missing message.
  const details = code && message !== 'UnknownError' ? message.replace(/\.$/, '') : undefined;
  const reason = [`status ${status}`, code, details].filter(Boolean).join(', ');
  return new StoreError(kind, `${what}: ${reason}. ${advice}${region ? `, ${region}` : ''}`);
}

export function credentialsFailure(error: unknown): StoreError {
  const message = error instanceof Error ? error.message : String(error);
  // Do not pass on the message of a JSON syntax error, because it quotes the invalid input, which may contain a secret.
  const reason = message.includes('JSON') ? 'a credential provider returned invalid JSON' : message;
  return new StoreError(
    'denied',
    `there are no credentials for S3 (${reason}). Set samsa.remote.storage.s3.access.key.id and ` +
      'samsa.remote.storage.s3.secret.access.key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the broker a role',
  );
}
