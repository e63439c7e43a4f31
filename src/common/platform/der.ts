/** Reads DER, the encoding of certificates. */

const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;

export interface Element {
  readonly tag: number;
  readonly value: Buffer;
  /** The complete encoded element, including its tag and length. */
  readonly whole: Buffer;
}

/** Decodes an OID to dotted notation, such as `2.5.4.3`. */
export function objectIdentifier(bytes: Buffer): string {
  // An arc has no size limit. Those below 2.25 are 128-bit UUIDs.
  const numbers: bigint[] = [];
  let number = 0n;
  for (const byte of bytes) {
    number = number * 128n + BigInt(byte & 0x7f);
    if (byte < 0x80) {
      numbers.push(number);
      number = 0n;
    }
  }
  const [first = 0n, ...rest] = numbers;
  const root = first < 80n ? first / 40n : 2n;
  return [root, first - root * 40n, ...rest].join('.');
}

/** Parses a sequence of DER elements. Throws `RangeError` for an invalid or indefinite length, or a multi-byte tag. */
export function elements(bytes: Buffer): Element[] {
  const found: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes.readUInt8(at);
    let length = bytes.readUInt8(at + 1);
    if ((tag & 0x1f) === 0x1f || length === 0x80) throw new RangeError('invalid DER: an element is encoded as BER');
    let begin = at + 2;
    if (length >= 0x80) {
      const size = length & 0x7f;
      length = bytes.readUIntBE(begin, size);
      begin += size;
    }
    if (begin + length > bytes.length) throw new RangeError('invalid DER: an element is longer than its parent');
    found.push({ tag, value: bytes.subarray(begin, begin + length), whole: bytes.subarray(at, begin + length) });
    at = begin + length;
  }
  return found;
}

/** Returns the subject of a certificate (RFC 5280, section 4.1). Throws if it is not valid DER. */
export function subjectOf(certificate: Buffer): Element {
  const fields = elements(elements(elements(certificate)[0]!.value)[0]!.value);
  const [_serialNumber, _algorithm, _issuer, _validity, subject] = fields.slice(fields[0]?.tag === VERSION_TAG ? 1 : 0);
  if (subject === undefined) throw new RangeError('invalid certificate: it has no subject');
  return subject;
}

/** Only a certificate of version 1 omits its version. Throws if it is not valid DER. */
export function isVersion1(certificate: Buffer): boolean {
  return elements(elements(elements(certificate)[0]!.value)[0]!.value)[0]?.tag !== VERSION_TAG;
}

/** Returns the encoded value of a certificate's extension, if it has one with this OID. Throws if it is not valid DER. */
export function extensionOf(certificate: Buffer, oid: string): Buffer | undefined {
  const fields = elements(elements(elements(certificate)[0]!.value)[0]!.value);
  const list = fields.find(({ tag }) => tag === EXTENSIONS_TAG);
  if (list === undefined) return undefined;
  const extensions = elements(elements(list.value)[0]!.value).map(({ value }) => elements(value));
  return extensions.find(([id]) => objectIdentifier(id!.value) === oid)?.at(-1)?.value;
}
