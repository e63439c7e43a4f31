import { toUtf8 } from '../platform/decode-text.ts';

/** A block without headers. Only OpenSSL's old format for encrypted keys has headers, and they contain hyphens. */
const BLOCK = /(-----BEGIN [A-Z\d ]+-----)([A-Za-z\d+/=\s]+)(-----END [A-Z\d ]+-----)[ \t]*\r?\n?/g;

/**
 * Restores the line layout that OpenSSL requires. Java ignores whitespace in PEM, so users have blocks that are indented
 * as in YAML, or joined into one line by a properties file.
 */
export function normalizedPem(text: string): string {
  return text.replace(/^[ \t]+/gm, '').replace(BLOCK, (_, begin: string, base64: string, end: string) => {
    const lines = base64.replace(/\s/g, '').match(/.{1,64}/g) ?? [];
    return [begin, ...lines, end, ''].join('\n');
  });
}

/** Reads a PEM file. Its blocks are ASCII, and the text between them may have any encoding. */
export function pemOfFile(bytes: Buffer, name: string): string {
  return normalizedPem(toUtf8(bytes, name).toString('latin1'));
}
