/**
 * A cluster ID can be any string, but is usually a UUID encoded as base64url. The last character of that encoding has
 * four unused bits, so each UUID can be written in 16 ways. Kafka 3.x stores the ID with those bits cleared. For
 * example, `MkU3OEVBNTcwNTJENDM2Qk`, which is common in Compose files, is stored as `…Qg`.
 */
const UUID = /^[\w-]{22}(==)?$/;

export function sameClusterId(a: string, b: string): boolean {
  return a === b || (UUID.test(a) && UUID.test(b) && Buffer.from(a, 'base64url').equals(Buffer.from(b, 'base64url')));
}
