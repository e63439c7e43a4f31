/**
 * IP address ranges in CIDR notation: `10.0.0.0/8`, `2001:db8::/32`. Accepts the same syntax as Apache Kafka's ACLs.
 */
import { addressBytes, canonicalAddress } from './ip-address.ts';

export interface AddressRange {
  /** The address: 4 bytes for IPv4 or 16 for IPv6. The bits after the prefix are ignored. */
  readonly address: Buffer;
  readonly prefixBits: number;
}

/** Parses a range in CIDR notation. If the text is invalid, returns what is wrong with it. */
export function parseAddressRange(text: string): AddressRange | string {
  return text.includes(':') ? parseV6(text) : parseV4(text);
}

/** The range that holds only this address, however it is spelled. Undefined if the text is not an address. */
export function singleAddressRange(text: string): AddressRange | undefined {
  const canonical = canonicalAddress(text);
  if (canonical === undefined) return undefined;
  const address = addressBytes(canonical);
  return { address, prefixBits: address.length * 8 };
}

/** Whether the address is within the range. The address must be in the format that `javaAddress` returns. */
export function isInRange(address: string, range: AddressRange): boolean {
  const bytes = addressBytes(address);
  if (range.address.length !== bytes.length) return false;
  return bytes.every((byte, index) => {
    const freeBits = Math.min(Math.max((index + 1) * 8 - range.prefixBits, 0), 8);
    return byte >> freeBits === range.address[index]! >> freeBits;
  });
}

function parseV4(text: string): AddressRange | string {
  const parts = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})\/(\d{1,2})$/.exec(text)?.slice(1).map(Number);
  if (parts === undefined) return 'expected a form like 10.0.0.0/8';
  for (const [index, value] of parts.entries()) {
    const highest = index < 4 ? 255 : 32;
    if (value > highest) return `${value} is above ${highest}`;
  }
  return { address: Buffer.from(parts.slice(0, 4)), prefixBits: parts[4]! };
}

function parseV6(text: string): AddressRange | string {
  const [address = ''] = text.split('/', 1);
  const digits = text.slice(address.length + 1);
  const prefixBits = /^[+-]?\d{1,9}$/.test(digits) ? Number(digits) : Number.NaN;
  if (Number.isNaN(prefixBits) || prefixBits < 0 || prefixBits > 128) return 'expected 0 to 128 after the slash';
  // Java accepts brackets around an IPv6 address.
  const whole = canonicalAddress(address.replace(/^\[(.+)\]$/, '$1'));
  if (whole === undefined) return 'expected a form like 2001:db8::/32';
  if (!whole.includes(':')) return 'write an IPv4 range in a form like 10.0.0.0/8';
  return { address: addressBytes(whole), prefixBits };
}
