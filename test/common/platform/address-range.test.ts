import { describe, expect, test } from 'vitest';
import { isInRange, parseAddressRange } from '../../../src/common/platform/network/address-range.ts';

/** `CidrUtils` in Apache Kafka 4.4.0 accepts, rejects and matches the same ranges. */
describe('CIDR address ranges', () => {
  test.each([
    ['10.0.0.0/8', ['10.0.0.0', '10.1.2.3', '10.255.255.255'], ['9.255.255.255', '11.0.0.0', '0:0:0:0:0:0:0:1']],
    ['192.168.1.77/26', ['192.168.1.64', '192.168.1.127'], ['192.168.1.63', '192.168.1.128']],
    ['192.168.1.77/32', ['192.168.1.77'], ['192.168.1.76']],
    ['0.0.0.0/0', ['1.2.3.4'], ['0:0:0:0:0:0:0:1']],
    ['010.008.0.0/08', ['10.9.255.1'], ['8.8.0.0']],
    ['2001:db8::/32', ['2001:db8:0:0:0:0:0:0', '2001:db8:ffff:0:0:0:0:1'], ['2001:db9:0:0:0:0:0:0', '32.1.13.184']],
    ['fe80::/10', ['fe80:0:0:0:fc:ff:fe00:1', 'febf:0:0:0:0:0:0:1'], ['fec0:0:0:0:0:0:0:1']],
    ['[2001:0DB8::]/+033', ['2001:db8:7fff:0:0:0:0:0'], ['2001:db8:8000:0:0:0:0:0']],
    ['2001:00db8::/32', ['2001:db8:0:0:0:0:0:0'], ['2001:db9:0:0:0:0:0:0']],
    ['fe80::1%1/64', ['fe80:0:0:0:0:0:0:2'], ['fe80:0:0:1:0:0:0:2']],
    ['64:ff9b::192.0.2.033/128', ['64:ff9b:0:0:0:0:c000:221'], ['64:ff9b:0:0:0:0:c000:222']],
    ['::/0', ['2001:db8:0:0:0:0:0:0'], ['10.0.0.0']],
  ])('%s contains %j but not %j', (text, inside, outside) => {
    const range = parseAddressRange(text);
    if (typeof range === 'string') throw new Error(range);
    for (const address of inside) expect(isInRange(address, range), address).toBe(true);
    for (const address of outside) expect(isInRange(address, range), address).toBe(false);
  });

  test.each([
    ['10.0.0/8', 'like 10.0.0.0/8'],
    ['10.0.0.256/8', '256 is above 255'],
    ['10.0.0.0/33', '33 is above 32'],
    ['10.0.0.0/', 'like 10.0.0.0/8'],
    ['10.0.0.0/8/8', 'like 10.0.0.0/8'],
    ['0010.0.0.0/8', 'like 10.0.0.0/8'],
    ['10.0.0.0/008', 'like 10.0.0.0/8'],
    ['::/129', '0 to 128'],
    ['::/-1', '0 to 128'],
    ['::/1/2', '0 to 128'],
    ['::/99999999999', '0 to 128'],
    ['::ffff:10.0.0.0/104', 'IPv4 range'],
    ['::ffff:a00:0/104', 'IPv4 range'],
    ['::1::/8', 'like 2001:db8::/32'],
    ['[::/8', 'like 2001:db8::/32'],
    ['::99999/8', 'like 2001:db8::/32'],
    ['host:/8', 'like 2001:db8::/32'],
  ])('%s is rejected with "%s"', (text, reason) =>
    expect(parseAddressRange(text)).toEqual(expect.stringContaining(reason)),
  );
});
