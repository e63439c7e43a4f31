/** Reads a ClientHello (RFC 8446, section 4.1.2) before OpenSSL does. OpenSSL itself refuses one that is truncated. */
import { elements } from '../der.ts';

/** Java's `jdk.tls.maxHandshakeMessageSize`. */
const MAX_HELLO_BYTES = 32_768;
/** OpenSSL keeps about 200 bytes for each name and each attribute. The 144 public CAs have 654 of them. */
const MAX_AUTHORITY_PARTS = 1024;
/** For OCSP responder IDs, which are names too, and for the groups, which OpenSSL searches for each key share. */
const MAX_LIST_BYTES = 1024;
const EXTENSION = { statusRequest: 5, supportedGroups: 10, certificateAuthorities: 47, keyShare: 51 };
/** OpenSSL 4.0 ignores the entries beyond these counts. */
const CONSIDERED = { groups: 128, keyShares: 16 };
/** These versions accept a share for any of their groups. Later ones may be configured to ask for a better one. */
const ACCEPTS_ANY_SHARE = /^3\.[0-4]\./.test(process.versions.openssl);

/** Takes the length that a ClientHello announces, so that an enormous one is not even buffered. */
export function checkHelloLength(bytes: number): void {
  if (bytes > MAX_HELLO_BYTES) throw new Error(`the ClientHello has more than ${MAX_HELLO_BYTES} bytes`);
}

/** Throws if the body of a ClientHello could be expensive to parse or to keep. */
export function checkHello(hello: Buffer): void {
  checkHelloLength(hello.length);
  for (const { type, value } of extensionsOf(hello)) {
    if (type === EXTENSION.certificateAuthorities) checkAuthorities(vectorAt(value, 0, 2));
    if ((type === EXTENSION.statusRequest || type === EXTENSION.supportedGroups) && value.length > MAX_LIST_BYTES) {
      throw new Error(`extension ${type} of the ClientHello has more than ${MAX_LIST_BYTES} bytes`);
    }
  }
}

/**
 * Whether a connection's first bytes are an acceptable ClientHello in a single record, which no second hello can follow.
 * Whatever its version and configuration, OpenSSL sends no HelloRetryRequest if there is no `key_share` extension, or a
 * share for the group that it prefers among the client's.
 *
 * @param serverGroups the server's TLS 1.3 groups, in order of preference
 */
export function isOnlyHello(bytes: Buffer, serverGroups: readonly number[]): boolean {
  const hello = vectorAt(bytes, 6, 3);
  const isHello = bytes[0] === 22 && bytes[5] === 1;
  const isWhole = isHello && bytes.length > 9 && bytes.readUIntBE(6, 3) === hello.length;
  if (!isWhole || bytes.readUInt16BE(3) !== 4 + hello.length) return false;
  try {
    checkHello(hello);
  } catch {
    // The screen reports the refusal.
    return false;
  }
  const keyShare = extensionOf(hello, EXTENSION.keyShare);
  if (keyShare === undefined) return true;
  const [groups, shares] = [groupsOf(hello), entriesOf(vectorAt(keyShare, 0, 2))];
  if (groups.length > CONSIDERED.groups || shares.length > CONSIDERED.keyShares) return false;
  const common = serverGroups.filter((group) => groups.includes(group));
  return shares.some(({ type }) => (ACCEPTS_ANY_SHARE ? common.includes(type) : type === common[0]));
}

/** The key exchange groups in the body of a ClientHello. */
export function groupsOf(hello: Buffer): number[] {
  const list = vectorAt(extensionOf(hello, EXTENSION.supportedGroups) ?? Buffer.alloc(0), 0, 2);
  return Array.from({ length: list.length >> 1 }, (_, at) => list.readUInt16BE(2 * at));
}

function checkAuthorities(names: Buffer): void {
  for (let [at, parts] = [0, 0]; at < names.length; ) {
    const name = vectorAt(names, at, 2);
    at += 2 + name.length;
    parts++;
    for (const { value } of elements(name)) {
      for (const attributes of elements(value)) parts += Math.max(1, elements(attributes.value).length);
    }
    if (parts > MAX_AUTHORITY_PARTS) {
      throw new Error(
        `the ClientHello's certificate authorities have more than ${MAX_AUTHORITY_PARTS} names and attributes`,
      );
    }
  }
}

function extensionOf(hello: Buffer, wanted: number): Buffer | undefined {
  return extensionsOf(hello).find(({ type }) => type === wanted)?.value;
}

function extensionsOf(hello: Buffer): { type: number; value: Buffer }[] {
  // Skip the version and the random bytes, then the session ID, the cipher suites and the compression methods.
  let at = 34;
  for (const lengthBytes of [1, 2, 1]) at += lengthBytes + vectorAt(hello, at, lengthBytes).length;
  return entriesOf(vectorAt(hello, at, 2));
}

/** Splits a list of extensions or of key shares. */
function entriesOf(list: Buffer): { type: number; value: Buffer }[] {
  const entries = [];
  for (let at = 0; at + 4 <= list.length; ) {
    const value = vectorAt(list, at + 2, 2);
    entries.push({ type: list.readUInt16BE(at), value });
    at += 4 + value.length;
  }
  return entries;
}

/** The bytes that follow a length, as far as they exist. */
function vectorAt(bytes: Buffer, at: number, lengthBytes: number): Buffer {
  const begin = at + lengthBytes;
  return bytes.subarray(begin, begin > bytes.length ? begin : begin + bytes.readUIntBE(at, lengthBytes));
}
