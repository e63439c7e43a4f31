/**
 * A cluster ID can be any string, but is usually a base64url UUID. Its last character has four unused bits, so each
 * UUID has 16 spellings. Kafka 3.x stores it with those bits cleared: `MkU3OEVBNTcwNTJENDM2Qk`, common in Compose
 * files, becomes `…Qg`.
 */
const UUID = /^[\w-]{22}(==)?$/;

export function sameClusterId(a: string, b: string): boolean {
  return a === b || (UUID.test(a) && UUID.test(b) && Buffer.from(a, 'base64url').equals(Buffer.from(b, 'base64url')));
}
