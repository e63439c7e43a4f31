/** Conversion of IP addresses between text and bytes. */
import { isIP, isIPv6 } from 'node:net';

const GROUPS = 8;
/** How an IPv4-mapped address begins once it has all eight groups. */
const MAPPED_PREFIX = '0:0:0:0:0:ffff:';

/**
 * Formats a socket address as Java does, since Kafka uses that form in IDs, logs and group descriptions: IPv4-mapped
 * addresses become IPv4, and IPv6 has all eight groups.
 */
export function javaAddress(address: string): string {
  // Check for a colon first, because calling `isIPv6` compiles a regex that adds 4 ms to startup.
  if (!address.includes(':') || !isIPv6(address)) return address;
  const [bare = '', scope] = address.split('%');
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(bare);
  if (mapped !== null) return mapped[1]!;
  const [front = '', back] = bare.split('::');
  const before = groups(front);
  const after = back === undefined ? [] : groups(back);
  const zeros = new Array<string>(GROUPS - before.length - after.length).fill('0');
  const whole = [...before, ...zeros, ...after].join(':');
  return scope === undefined ? whole : `${whole}%${scope}`;
}

/**
 * Returns the one spelling of an IP address that someone wrote, so that addresses can be compared as text: that of
 * `javaAddress`, without a scope. Returns undefined if the text is not an address. As in Java, leading zeros are ignored.
 */
export function canonicalAddress(text: string): string | undefined {
  const bare = text.replace(/%[\w.-]+$/, (scope) => (text.includes(':') ? '' : scope)).replace(/\b0+(?=[\da-f])/gi, '');
  if (!isAddress(bare) || bare.includes('%')) return undefined;
  const address = javaAddress(bare);
  return address.startsWith(MAPPED_PREFIX) ? addressBytes(address).subarray(-4).join('.') : address;
}

/** The 4 or 16 bytes of an address formatted by `javaAddress`, without its scope (`InetAddress.getAddress`). */
export function addressBytes(address: string): Buffer {
  if (!address.includes(':')) return Buffer.from(address.split('.').map(Number));
  const bytes = Buffer.alloc(GROUPS * 2);
  const [bare = ''] = address.split('%');
  for (const [index, group] of bare.split(':').entries()) bytes.writeUInt16BE(Number.parseInt(group, 16), index * 2);
  return bytes;
}

/**
 * Returns the block of addresses that a single client could control: the address itself for IPv4, or its /64 network
 * for IPv6. The address must be in the format that `javaAddress` returns.
 */
export function networkOf(address: string): string {
  return address.includes(':') ? address.split(':', GROUPS / 2).join(':') : address;
}

/** Whether a host (without brackets) is an address, not a name. */
export function isAddress(host: string): boolean {
  return isIP(host) !== 0;
}

/** Splits part of an IPv6 address into its 16-bit groups. An embedded IPv4 address at the end counts as two groups. */
function groups(text: string): string[] {
  if (text === '') return [];
  return text.split(':').flatMap((group) => {
    if (!group.includes('.')) return [Number.parseInt(group, 16).toString(16)];
    const [a = 0, b = 0, c = 0, d = 0] = group.split('.').map(Number);
    return [((a << 8) | b).toString(16), ((c << 8) | d).toString(16)];
  });
}
