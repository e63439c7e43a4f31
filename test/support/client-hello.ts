/** Builds TLS 1.3 ClientHellos that no library would send. */

export const hex = (text: string): Buffer => Buffer.from(text, 'hex');

/** Puts a 16-bit length before the parts. */
export function vector(...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(body.length >> 8, body.length & 255), body]);
}

export const extension = (type: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.of(type >> 8, type & 255), vector(...parts)]);

/** A `certificate_authorities` extension with empty names. */
export const emptyAuthorities = (count: number): Buffer => extension(47, vector(hex('00023000'.repeat(count))));

const X25519_SHARE = `001d002009${'00'.repeat(31)}`;

/** The records of a hello. `groups` and `shares` are the contents of the two lists in hex. */
export function clientHello(
  more = hex(''),
  { groups = '001d', shares = X25519_SHARE, recordBytes = 16_384 } = {},
): Buffer {
  const extensions = vector(
    extension(10, vector(hex(groups))),
    extension(13, vector(hex('04030804'))),
    extension(43, hex('020304')),
    extension(51, vector(hex(shares))),
    more,
  );
  const message = Buffer.concat([hex('0100'), vector(hex(`0303${'11'.repeat(32)}00000213010100`), extensions)]);
  const records: Buffer[] = [];
  for (let at = 0; at < message.length; at += recordBytes) {
    records.push(hex('160303'), vector(message.subarray(at, at + recordBytes)));
  }
  return Buffer.concat(records);
}
