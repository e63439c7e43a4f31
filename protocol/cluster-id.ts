/**
 * A cluster ID is any text, and usually a UUID in base64url. The last character of that has four unused bits, so a UUID has 16
 * spellings. Kafka 3.x stores the one without them: `MkU3OEVBNTcwNTJENDM2Qk` of many Compose files becomes `…Qg`.
 */
const UUID = /^[\w-]{22}(==)?$/;

export function sameClusterId(a: string, b: string): boolean {
  return a === b || (UUID.test(a) && UUID.test(b) && Buffer.from(a, 'base64url').equals(Buffer.from(b, 'base64url')));
}
