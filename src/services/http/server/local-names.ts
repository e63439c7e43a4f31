import { isAddress } from '../../../common/platform/network/ip-address.ts';

/**
 * Matches host names without a dot, and reserved names that cannot be registered in public DNS (RFC 6761, 6762, 9476
 * and ICANN's `internal`).
 */
const LOCAL_NAME = /^[^.]*$|(^|\.)(localhost|local|internal|test|alt)\.?$|^localhost\.localdomain$/i;

/**
 * Whether the host in a Host header is safe from DNS rebinding: it is either an IP address or a name that cannot be
 * registered in public DNS.
 */
export function isLocalName(host: string): boolean {
  const name = host.replace(/^\[|\]$/g, '');
  return LOCAL_NAME.test(name) || isAddress(name);
}
