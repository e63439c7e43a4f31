/**
 * Checks an untrusted peer's hellos and certificates before OpenSSL sees them. OpenSSL parses and verifies a whole chain
 * in one step on the event loop, and 4 KB of keys with crafted curve parameters take it seconds.
 */
import { type CipherCCMTypes, createDecipheriv, createHmac } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { certificateFields, type Element, elements, objectIdentifier } from '../der.ts';
import { checkHello, checkHelloLength } from './client-hello.ts';

/** Java's `jdk.tls.maxCertificateChainLength` and `jdk.tls.maxHandshakeMessageSize`. */
const MAX_CERTIFICATES = 10;
const MAX_CHAIN_BYTES = 32_768;
const MAX_RECORDS = 256;
/** The OIDs of the two field types. Explicit curve parameters need one, and even BER has no other encoding for it. */
const FIELD_TYPES = ['2a8648ce3d0101', '2a8648ce3d0102'];
const EXTENSION = { subjectAltName: '2.5.29.17', nameConstraints: '2.5.29.30', crlDistributionPoints: '2.5.29.31' };
/** The limit on the bytes of a chain's names, multiplied by those of its name constraints. */
const MAX_NAME_CONSTRAINT_WORK = 2 ** 24;

const OCTET_STRING = 0x04;
const HEADER_BYTES = 5;
const RECORD = { changeCipherSpec: 20, handshake: 22, encrypted: 23 };
const MESSAGE = { clientHello: 1, certificate: 11, clientKeyExchange: 16, finished: 20, compressedCertificate: 25 };
const EMPTY: Buffer = Buffer.alloc(0);

type Suite = readonly [cipher: string, hash: string, keyBytes: number, tagBytes: number];
const TLS13_SUITES: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: ['aes-128-gcm', 'sha256', 16, 16],
  TLS_AES_256_GCM_SHA384: ['aes-256-gcm', 'sha384', 32, 16],
  TLS_CHACHA20_POLY1305_SHA256: ['chacha20-poly1305', 'sha256', 32, 16],
  TLS_AES_128_CCM_SHA256: ['aes-128-ccm', 'sha256', 16, 16],
  TLS_AES_128_CCM_8_SHA256: ['aes-128-ccm', 'sha256', 16, 8],
};

/** Follows one handshake. The socket must refuse renegotiation, which would carry certificates past the screen. */
export class HandshakeScreen {
  readonly #peer: 'CLIENT' | 'SERVER';
  readonly #onRecord: (bytes: number) => void;
  #state: 'plaintext' | 'changedCipher' | 'finished' | 'notTls' = 'plaintext';
  #partialRecord = EMPTY;
  #partialMessage = EMPTY;
  #records = 0;
  /** Whether a ClientHello may follow a ChangeCipherSpec, as in TLS 1.3. It may until the handshake proves to be TLS 1.2. */
  #mayRepeatHello: boolean;
  /** The peer's TLS 1.3 handshake secret, and the number of records that it has encrypted. */
  #keys: { readonly secret: Buffer; readonly socket: TLSSocket; sequence: number } | undefined;

  /** @param onRecord called with the size of each record of the handshake. It may throw to refuse the record. */
  constructor(peer: 'CLIENT' | 'SERVER', onRecord: (bytes: number) => void = () => {}) {
    this.#peer = peer;
    this.#mayRepeatHello = peer === 'CLIENT';
    this.#onRecord = onRecord;
  }

  /** Takes the socket's `keylog` events, because TLS 1.3 encrypts the certificates. */
  onKeylog(line: Buffer, socket: TLSSocket): void {
    const [label, , secret = ''] = line.toString().trim().split(' ');
    // A resumed TLS 1.2 handshake has no ClientKeyExchange, but its secret is reported before the client continues.
    if (label === 'CLIENT_RANDOM') this.#mayRepeatHello = false;
    if (label !== `${this.#peer}_HANDSHAKE_TRAFFIC_SECRET`) return;
    this.#keys = { secret: Buffer.from(secret, 'hex'), socket, sequence: 0 };
    this.#partialMessage = EMPTY;
  }

  get isFinished(): boolean {
    return this.#state === 'finished';
  }

  onSecure(): void {
    this.#state = 'finished';
    this.#keys = undefined;
  }

  /**
   * Yields the bytes that OpenSSL may see, or throws. OpenSSL must process each piece before the next one is requested,
   * because it may derive the secret for it.
   */
  *pass(chunk: Buffer): Generator<Buffer> {
    if (this.#state === 'notTls') return;
    let rest = this.#partialRecord.length === 0 ? chunk : Buffer.concat([this.#partialRecord, chunk]);
    this.#partialRecord = EMPTY;
    while (this.#state !== 'finished' && rest.length >= HEADER_BYTES) {
      if (rest[0]! < RECORD.changeCipherSpec || rest[0]! > RECORD.encrypted) {
        // The header is enough for OpenSSL to report the protocol. It must not go on with SSL 2's framing.
        this.#state = 'notTls';
        yield rest.subarray(0, HEADER_BYTES);
        return;
      }
      const end = HEADER_BYTES + rest.readUInt16BE(3);
      if (rest.length < end) break;
      this.#checkRecord(rest.subarray(0, end));
      yield rest.subarray(0, end);
      rest = rest.subarray(end);
    }
    if (this.#state !== 'finished') this.#partialRecord = rest;
    else if (rest.length > 0) yield rest;
  }

  #checkRecord(record: Buffer): void {
    if (++this.#records > MAX_RECORDS) throw new Error(`the TLS handshake has more than ${MAX_RECORDS} records`);
    this.#onRecord(record.length);
    if (record[0] === RECORD.encrypted) {
      const padded = this.#decrypt(record);
      const typeAt = padded.findLastIndex((byte) => byte !== 0);
      if (padded[typeAt] === RECORD.handshake) this.#checkMessages(padded.subarray(0, typeAt), true);
    } else if (record[0] === RECORD.changeCipherSpec) {
      // OpenSSL skips an empty record, and would still accept certificates.
      if (record.length === HEADER_BYTES) throw new Error('empty ChangeCipherSpec record in the TLS handshake');
      // In a handshake record, OpenSSL now accepts only TLS 1.2's encrypted Finished, or TLS 1.3's second hello.
      if (!this.#mayRepeatHello) this.#state = 'changedCipher';
    } else if (record[0] === RECORD.handshake && this.#state === 'plaintext') {
      this.#checkMessages(record.subarray(HEADER_BYTES), false);
    }
  }

  #checkMessages(fragment: Buffer, isTls13: boolean): void {
    let rest = Buffer.concat([this.#partialMessage, fragment]);
    while (rest.length >= 4) {
      const [type, end] = [rest[0], 4 + rest.readUIntBE(1, 3)];
      if (type === MESSAGE.clientHello) checkHelloLength(end - 4);
      if (rest.length < end) break;
      if (type === MESSAGE.clientHello) checkHello(rest.subarray(4, end));
      if (type === MESSAGE.clientKeyExchange) this.#mayRepeatHello = false;
      if (type === MESSAGE.compressedCertificate) throw new Error('compressed certificates are not supported');
      if (type === MESSAGE.certificate) checkChain(rest.subarray(4, end), isTls13);
      if (type === MESSAGE.finished && isTls13) this.onSecure();
      rest = rest.subarray(end);
    }
    this.#partialMessage = rest;
  }

  /** RFC 8446, sections 5.2 and 7.3. */
  #decrypt(record: Buffer): Buffer {
    const keys = this.#keys;
    const suite = TLS13_SUITES[keys?.socket.getCipher()?.standardName ?? ''];
    if (keys === undefined || suite === undefined) throw new Error('unexpected encrypted record in the TLS handshake');
    const [cipher, hash, keyBytes, authTagLength] = suite;
    const expand = (label: string, bytes: number): Buffer => {
      const info = Buffer.concat([Buffer.of(0, bytes, label.length), Buffer.from(label), Buffer.of(0, 1)]);
      return createHmac(hash, keys.secret).update(info).digest().subarray(0, bytes);
    };
    const nonce = expand('tls13 iv', 12);
    nonce.writeUInt16BE(nonce.readUInt16BE(10) ^ keys.sequence++, 10);
    const body = record.subarray(HEADER_BYTES, -authTagLength);
    // The other modes also accept the calls that CCM requires.
    const decipher = createDecipheriv(cipher as CipherCCMTypes, expand('tls13 key', keyBytes), nonce, {
      authTagLength,
    });
    decipher.setAuthTag(record.subarray(-authTagLength));
    decipher.setAAD(record.subarray(0, HEADER_BYTES), { plaintextLength: body.length });
    return Buffer.concat([decipher.update(body), decipher.final()]);
  }
}

/** Throws if the Certificate message could be expensive to verify. */
function checkChain(message: Buffer, isTls13: boolean): void {
  if (message.length > MAX_CHAIN_BYTES) throw new Error(`the certificate chain has more than ${MAX_CHAIN_BYTES} bytes`);
  if (FIELD_TYPES.some((oid) => message.includes(oid, 0, 'hex'))) {
    throw new Error('a certificate has explicit curve parameters; use a named curve');
  }
  const chain: Buffer[] = [];
  // TLS 1.3 adds a context before the list, and extensions after each certificate.
  for (let at = isTls13 ? 4 + message.readUInt8(0) : 3; at < message.length; ) {
    if (chain.length === MAX_CERTIFICATES) throw new Error(`the chain has more than ${MAX_CERTIFICATES} certificates`);
    const end = at + 3 + message.readUIntBE(at, 3);
    chain.push(message.subarray(at + 3, end));
    at = isTls13 ? end + 2 + message.readUInt16BE(end) : end;
  }
  checkQuadraticWork(chain);
}

/**
 * OpenSSL copies the issuer's name for each relative CRL distribution point, and compares each name with each name
 * constraint. It does both even if no trusted CA has signed the chain.
 */
function checkQuadraticWork(chain: readonly Buffer[]): void {
  let [nameBytes, constraintBytes] = [0, 0];
  for (const { subject, extensions } of chain.map(certificateFields)) {
    nameBytes += subject.value.length;
    for (const { value } of extensions) {
      const parts = elements(value);
      const id = objectIdentifier(parts[0]!.value);
      if (id === EXTENSION.crlDistributionPoints) checkDistributionPoints(parts.at(-1)!);
      if (id === EXTENSION.subjectAltName) nameBytes += value.length;
      if (id === EXTENSION.nameConstraints) constraintBytes += value.length;
    }
  }
  if (nameBytes * constraintBytes > MAX_NAME_CONSTRAINT_WORK) {
    throw new Error('the certificate chain has too many names for the number of its name constraints');
  }
}

/** Refuses `nameRelativeToCRLIssuer`, which CAs should not use (RFC 5280, section 4.2.1.13). */
function checkDistributionPoints({ tag, value }: Element): void {
  if (tag !== OCTET_STRING) throw new Error('invalid DER: an extension is encoded as BER');
  const children = (parent: Element): Element[] => elements(parent.value);
  // OpenSSL ignores the "constructed" bit of some tags.
  const isTagged = (number: number) => (element: Element) => (element.tag & ~0x20) === 0x80 + number;
  const names = elements(value).flatMap(children).flatMap(children).filter(isTagged(0)).flatMap(children);
  if (names.some(isTagged(1))) throw new Error('a certificate has a relative CRL distribution point; use a full name');
}
