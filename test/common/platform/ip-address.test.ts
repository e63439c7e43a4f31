import { expect, test } from 'vitest';
import { javaAddress, networkOf } from '../../../src/common/platform/network/ip-address.ts';

// In each row, the second value is what java.net.InetAddress.getByName(address).getHostAddress() returns for the first.
test.each([
  ['127.0.0.1', '127.0.0.1'],
  ['::ffff:192.0.2.1', '192.0.2.1'],
  ['::1', '0:0:0:0:0:0:0:1'],
  ['::', '0:0:0:0:0:0:0:0'],
  ['fe80::fc:ff:fe00:1', 'fe80:0:0:0:fc:ff:fe00:1'],
  ['2001:DB8::', '2001:db8:0:0:0:0:0:0'],
  ['2001:db8:0:1:2:3:4:5', '2001:db8:0:1:2:3:4:5'],
  ['64:ff9b::192.0.2.33', '64:ff9b:0:0:0:0:c000:221'],
])('%s is formatted as %s', (address, shown) => expect(javaAddress(address)).toBe(shown));

// According to RFC 6177, a site is assigned at least a /64 network, and each of its machines may use any number of
// addresses in that network.
test.each([
  ['192.0.2.1', '192.0.2.1'],
  ['2001:db8:0:1:2:3:4:5', '2001:db8:0:1'],
  ['fe80:0:0:0:fc:ff:fe00:1%eth0', 'fe80:0:0:0'],
])('%s belongs to network %s', (address, network) => expect(networkOf(address)).toBe(network));
