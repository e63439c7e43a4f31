/** Connection options for a queue. The option names are the same as in kafkajs. */

import type { ClientTls } from '../../common/platform/network/network.ts';
import { pemOfFile } from '../../common/security/pem.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import {
  type ClientConfig,
  ClientConfigError,
  clientConfig,
  parseAddresses,
  type SaslCredentials,
} from '../connection/client-config.ts';

export const DEFAULT_CLIENT_ID = 'samsa-queue';

/**
 * Certificates for TLS connections.
 * @example queue('emails', { ssl: { ca: process.env.KAFKA_CA_PEM } });
 */
export interface TlsOptions {
  /** The trusted CA certificates, in PEM format. Default: Node's built-in CAs. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** The client certificate and key, in PEM format. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  readonly passphrase?: string | undefined;
  /** Whether to verify that the broker's certificate matches its host name. Default: true. */
  readonly verifyHostName?: boolean | undefined;
}

/**
 * Credentials for SASL authentication.
 * @example queue('emails', { sasl: { mechanism: 'scram-sha-256', username: 'ada', password: 'secret' } });
 */
export type SaslOptions =
  | {
      readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512';
      readonly username: string;
      readonly password: string;
    }
  | {
      readonly mechanism: 'oauthbearer';
      /** The token, or a function that returns a fresh one for each new connection. */
      readonly token: string | (() => string | Promise<string>);
    };

/**
 * How a queue connects to its cluster.
 * @example queue('emails', { brokers: ['one.example:9093', 'two.example:9093'], ssl: true });
 */
export interface ConnectionOptions {
  /** Bootstrap brokers as `host:port`, in an array or a comma-separated string. Default: `localhost:9092`. */
  readonly brokers?: string | readonly string[] | undefined;
  /** Identifies the client in broker logs, quotas and group member lists. Default: `samsa-queue`. */
  readonly clientId?: string | undefined;
  /** `true` enables TLS with Node's default trusted CAs. */
  readonly ssl?: boolean | TlsOptions | undefined;
  readonly sasl?: SaslOptions | undefined;
}

export const CONNECTION_OPTIONS = ['brokers', 'clientId', 'ssl', 'sasl'];

/**
 * Converts connection options to a client configuration. If an option is invalid, throws a `TypeError` that explains
 * how to fix it.
 */
export function configOf({ brokers, clientId = DEFAULT_CLIENT_ID, ssl, sasl }: ConnectionOptions): ClientConfig {
  const defaults = clientConfig(new Map(), () => '');
  try {
    return {
      ...defaults,
      ...(brokers !== undefined && { bootstrapServers: parseAddresses([brokers].flat().join(',')) }),
      clientId,
      tls: ssl ? tlsOf(ssl === true ? {} : ssl) : undefined,
      sasl: sasl && credentialsOf(sasl),
    };
  } catch (cause) {
    if (!(cause instanceof ClientConfigError)) throw cause;
    throw codedError('INVALID_ARGUMENT', cause.message.replace('bootstrap.servers', 'brokers'), { cause });
  }
}

function tlsOf(options: TlsOptions): ClientTls {
  rejectUnknown('ssl', options, ['ca', 'cert', 'key', 'passphrase', 'verifyHostName']);
  const { ca, cert, key, passphrase, verifyHostName = true } = options;
  return {
    ...(ca !== undefined && { ca: pem('ca', [ca].flat()) }),
    ...(cert !== undefined && { cert: pem('cert', [cert]) }),
    ...(key !== undefined && { key: pem('key', [key]) }),
    ...(passphrase !== undefined && { passphrase }),
    verifiesHostName: verifyHostName,
  };
}

function pem(name: string, parts: readonly (string | Uint8Array)[]): string {
  const text = parts.map((part) => pemOfFile(Buffer.from(part), `ssl.${name}`)).join('\n');
  if (text.includes('-----BEGIN')) return text;
  throw codedError(
    'INVALID_ARGUMENT',
    `ssl.${name} must be the content of a PEM file, not its path: use readFileSync(path)`,
  );
}

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;

function credentialsOf(options: SaslOptions): SaslCredentials {
  const given = String(options.mechanism).toUpperCase();
  const isBearer = given === 'OAUTHBEARER';
  rejectUnknown('sasl', options, isBearer ? ['mechanism', 'token'] : ['mechanism', 'username', 'password']);
  if ('token' in options && options.token) return { mechanism: 'OAUTHBEARER', token: options.token };
  if (isBearer) {
    throw codedError('INVALID_ARGUMENT', 'sasl needs a token: a signed JWT, or a function that returns one');
  }
  const mechanism = MECHANISMS.find((each) => each === given);
  if (mechanism === undefined) {
    throw codedError(
      'INVALID_ARGUMENT',
      `sasl.mechanism must be plain, scram-sha-256, scram-sha-512 or oauthbearer, not ${options.mechanism}`,
    );
  }
  if ('username' in options && typeof options.username === 'string' && typeof options.password === 'string') {
    return { mechanism, username: options.username, password: options.password };
  }
  throw codedError('INVALID_ARGUMENT', 'sasl needs a username and a password');
}
