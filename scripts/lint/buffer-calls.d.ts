/**
 * Makes `typescript/no-deprecated` report the methods of Buffer that can abort Node 26. TypeScript tries overloads with
 * a parameter of a literal type first, so `unused` gives these precedence over Node's own declarations.
 */
interface Buffer {
  /** @deprecated It can abort Node 26. Use `copyBytes` in `protocol/wire/copy.ts`. */
  copy(target: Uint8Array, targetStart?: number, sourceStart?: number, sourceEnd?: number, unused?: 0): number;
  /** @deprecated It can abort Node 26. Use `copyString` in `protocol/wire/copy.ts`. */
  write(
    text: string,
    offset?: number | BufferEncoding,
    length?: number | BufferEncoding,
    encoding?: BufferEncoding,
    unused?: 0,
  ): number;
}
