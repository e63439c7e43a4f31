/** Hexadecimal formatting of bytes. */

const PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
/** The number of bytes per line of a hex dump, chosen so that a line fits in a narrow window. */
const PER_LINE = 8;

export function fromBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

export function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => PAIRS[byte]).join('');
}

/** Formats like `hexdump -C`: the offset, the bytes in hex, and their ASCII characters. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let start = 0; start < bytes.length; start += PER_LINE) {
    let pairs = '';
    let ascii = '';
    for (let at = start; at < start + PER_LINE; at++) {
      const byte = bytes[at];
      pairs += ` ${byte === undefined ? '  ' : PAIRS[byte]}`;
      if (byte !== undefined) ascii += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·';
    }
    lines.push(`${start.toString(16).padStart(6, '0')} ${pairs}  ${ascii}`);
  }
  return lines.join('\n');
}
