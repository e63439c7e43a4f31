/** The identity of a client (`KafkaPrincipal`). */
import { codec } from '../../../protocol/codec.ts';
import { defaultPrincipalData } from '../../../protocol/schema/records/default-principal-data.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { Writer } from '../../../protocol/wire/writer.ts';

export interface Principal {
  /** The principal type. It is always `User`, unless a Java plugin on another broker created the principal. */
  readonly type: string;
  readonly name: string;
  readonly tokenAuthenticated: boolean;
}

export const USER = 'User';

const PRINCIPAL_VERSION = 0;

/** The principal of all clients on listeners without authentication. */
export const ANONYMOUS: Principal = { type: USER, name: 'ANONYMOUS', tokenAuthenticated: false };

/** Formats a principal as it appears in ACLs and `super.users`, for example `User:alice`. */
export function principalName({ type, name }: Pick<Principal, 'type' | 'name'>): string {
  return `${type}:${name}`;
}

/** Splits `User:alice` into type and name. */
export function splitPrincipal(text: string): Pick<Principal, 'type' | 'name'> {
  const colon = text.indexOf(':');
  return { type: text.slice(0, Math.max(0, colon)), name: text.slice(colon + 1) };
}

/** Encodes a principal in the format used for forwarded requests: a version number followed by DefaultPrincipalData. */
export function encodePrincipal({ type, name, tokenAuthenticated }: Principal): Buffer {
  const writer = new Writer();
  writer.int16(PRINCIPAL_VERSION);
  codec(defaultPrincipalData, PRINCIPAL_VERSION).encode({ type, name, tokenAuthenticated }, writer);
  return writer.toBuffer();
}

/** Decodes a principal that another broker has encoded. Throws `DecodeError` if the bytes are invalid. */
export function decodePrincipal(bytes: Buffer): Principal {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (version !== PRINCIPAL_VERSION) throw new DecodeError(`unsupported principal version ${version}`);
  return codec(defaultPrincipalData, version).decode(reader);
}
