/**
 * Resolves S3 credentials in the same order as the AWS SDKs: the broker config, the environment, a Kubernetes service
 * account role, a container role, an EC2 instance role. Role credentials are refreshed before they expire.
 */
import type { Clock } from '../../../common/platform/clock.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { HttpClient, HttpHeaders } from '../../../common/platform/network/http-client.ts';
import { StoreError } from './store.ts';
import { textOf } from './xml.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface CredentialSources {
  /** Credentials from the broker config. */
  readonly configured: Credentials | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly region: string;
  readonly http: HttpClient;
  readonly fs: FileSystem;
  readonly clock: Clock;
}

interface Lease {
  readonly credentials: Credentials;
  readonly expiresMs: number;
}

const RENEW_BEFORE_MS = 5 * 60_000;
const RENEW_AGAIN_MS = 30_000;
const TIMEOUT_MS = 5000;
const MAX_BYTES = 64 * 1024;

export class S3Credentials {
  readonly #sources: CredentialSources;
  #lease: Lease | undefined;
  #renewal: Promise<Lease> | undefined;
  #renewAtMs = 0;

  constructor(sources: CredentialSources) {
    this.#sources = sources;
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = sources.environment;
    const sessionToken = sources.environment.AWS_SESSION_TOKEN ?? '';
    const credentials =
      sources.configured ?? (accessKeyId && secretAccessKey && { accessKeyId, secretAccessKey, sessionToken });
    if (!credentials) return;
    this.#renewAtMs = Number.POSITIVE_INFINITY;
    this.#lease = { credentials, expiresMs: Number.POSITIVE_INFINITY };
  }

  /** Rejects with a `StoreError` that contains no secrets. */
  async current(): Promise<Credentials> {
    const nowMs = this.#sources.clock.now();
    if (this.#lease === undefined || nowMs >= this.#lease.expiresMs) return (await this.#renew()).credentials;
    // If the refresh fails, the current credentials are still valid. The failure is reported once they expire.
    if (nowMs >= this.#renewAtMs) this.#renew().catch(() => {});
    return this.#lease.credentials;
  }

  #renew(): Promise<Lease> {
    this.#renewAtMs = this.#sources.clock.now() + RENEW_AGAIN_MS;
    this.#renewal ??= this.#ofRole().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  async #ofRole(): Promise<Lease> {
    const { environment: env } = this.#sources;
    const relative = env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI;
    const container = relative ? `http://169.254.170.2${relative}` : env.AWS_CONTAINER_CREDENTIALS_FULL_URI;
    const [owner, fields] =
      env.AWS_WEB_IDENTITY_TOKEN_FILE && env.AWS_ROLE_ARN
        ? ['service account', this.#ofServiceAccount(env.AWS_WEB_IDENTITY_TOKEN_FILE, env.AWS_ROLE_ARN)]
        : container
          ? ['container', this.#ofContainer(container)]
          : ['EC2 instance', this.#ofInstance()];
    try {
      const {
        AccessKeyId: accessKeyId,
        SecretAccessKey: secretAccessKey,
        Token: sessionToken,
        Expiration,
      } = await fields;
      const expiresMs = Date.parse(Expiration ?? '');
      if (!accessKeyId || !secretAccessKey || !sessionToken || !expiresMs)
        throw new Error('the response has no credentials');
      this.#renewAtMs = Math.max(this.#renewAtMs, expiresMs - RENEW_BEFORE_MS);
      this.#lease = { credentials: { accessKeyId, secretAccessKey, sessionToken }, expiresMs };
      return this.#lease;
    } catch (error) {
      // A SyntaxError message quotes the response, which may contain a secret.
      const reason =
        error instanceof Error && !(error instanceof SyntaxError) ? error.message : 'the response is not JSON';
      throw new StoreError(
        'denied',
        `there are no credentials for S3 (failed to get them from the ${owner} role: ${reason}). Set samsa.remote.storage.s3.access.key.id and ` +
          'samsa.remote.storage.s3.secret.access.key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the broker a role',
      );
    }
  }

  async #ofServiceAccount(tokenFile: string, role: string): Promise<Record<string, string | undefined>> {
    const { environment: env, region } = this.#sources;
    const form = new URLSearchParams({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: env.AWS_ROLE_SESSION_NAME ?? 'samsa',
      WebIdentityToken: await this.#readToken(tokenFile),
    }).toString();
    const headers = { 'content-type': 'application/x-www-form-urlencoded', 'content-length': form.length };
    const xml = await this.#sendRequest(
      'POST',
      env.AWS_ENDPOINT_URL_STS ?? `https://sts.${awsDomain(region)}`,
      headers,
      form,
    );
    const fields = ['AccessKeyId', 'SecretAccessKey', 'Expiration'].map((name) => [name, textOf(xml, name)]);
    return { ...Object.fromEntries(fields), Token: textOf(xml, 'SessionToken') };
  }

  async #ofContainer(url: string): Promise<Record<string, string | undefined>> {
    const { AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file, AWS_CONTAINER_AUTHORIZATION_TOKEN: token } =
      this.#sources.environment;
    const authorization = file ? await this.#readToken(file) : token;
    return JSON.parse(await this.#sendRequest('GET', url, authorization ? { authorization } : {}));
  }

  async #ofInstance(): Promise<Record<string, string | undefined>> {
    const { environment: env } = this.#sources;
    if (env.AWS_EC2_METADATA_DISABLED === 'true') throw new Error('AWS_EC2_METADATA_DISABLED is set');
    const base = new URL('/latest', env.AWS_EC2_METADATA_SERVICE_ENDPOINT ?? 'http://169.254.169.254').href;
    const token = await this.#sendRequest('PUT', `${base}/api/token`, { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
    const headers = { 'x-aws-ec2-metadata-token': token };
    const roles = `${base}/meta-data/iam/security-credentials/`;
    const [role = ''] = (await this.#sendRequest('GET', roles, headers)).split('\n');
    return JSON.parse(await this.#sendRequest('GET', roles + role, headers));
  }

  async #readToken(path: string): Promise<string> {
    return (await this.#sources.fs.readFile(path)).toString().trim();
  }

  async #sendRequest(method: string, url: string, headers: HttpHeaders, form?: string): Promise<string> {
    const body = form === undefined ? undefined : () => [Buffer.from(form)];
    const request = { method, url: new URL(url), headers, body, timeoutMs: TIMEOUT_MS, maxBytes: MAX_BYTES };
    const response = await this.#sources.http.send(request);
    const text = response.body.toString();
    if (response.status !== 200) throw new Error(`status ${response.status} ${textOf(text, 'Code') ?? ''}`.trim());
    return text;
  }
}

/** The host name suffix of AWS services in a region. */
export function awsDomain(region: string): string {
  return `${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
}
