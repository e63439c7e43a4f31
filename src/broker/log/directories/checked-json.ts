/** The format of Samsa's own state files: one line of JSON, followed by a line with its CRC-32C. */
import { crc32c } from '../../../../protocol/records/crc32c.ts';

export function formatChecked(content: object): string {
  const json = JSON.stringify({ version: 0, ...content });
  return `${json}\n${crc32c(Buffer.from(json))}\n`;
}

/** Returns what `formatChecked` was given, or undefined if the file is corrupt or has a later version. */
export function parseChecked<T extends object>(text: string): T | undefined {
  const [json = '', checksum] = text.split('\n');
  if (json === '' || checksum !== String(crc32c(Buffer.from(json)))) return undefined;
  const { version, ...content } = JSON.parse(json);
  return version === 0 ? content : undefined;
}
