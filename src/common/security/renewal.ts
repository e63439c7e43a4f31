/** Decides whether a certificate may replace the one that a running node uses. Both are in PEM format. */
import { X509Certificate } from 'node:crypto';
import { ConfigError } from '../config/config-error.ts';
import { subjectName } from './distinguished-name.ts';
import type { SslConfig } from './ssl-config.ts';

/** Throws `ConfigError` if a certificate that is expired or not valid yet would replace a valid one. */
export function checkValidity(current: string, next: string, nowMs: number): void {
  const before = new X509Certificate(current);
  const { validFrom, validTo } = new X509Certificate(next);
  if (nowMs < Date.parse(before.validFrom) || Date.parse(before.validTo) < nowMs) return;
  if (Date.parse(validTo) < nowMs) throw new ConfigError(`The new certificate expired on ${validTo}.`);
  if (nowMs < Date.parse(validFrom)) throw new ConfigError(`The new certificate is valid only from ${validFrom}.`);
}

/** Throws `ConfigError` if the node's principal would change or one of its host names would be dropped, as Kafka does. */
export function checkSameNames(current: string, next: string, ssl: SslConfig): void {
  const before = new X509Certificate(current);
  const after = new X509Certificate(next);
  const oldName = subjectName(before.raw);
  const newName = subjectName(after.raw);
  if (!ssl.allowDnChanges && oldName.toLowerCase() !== newName.toLowerCase()) {
    throw new ConfigError(
      `The new certificate is for ${newName}, not ${oldName}. Keep the subject, or set ssl.allow.dn.changes=true.`,
    );
  }
  const kept = alternativeNames(after);
  if (!ssl.allowSanChanges && alternativeNames(before).some((each) => !kept.includes(each))) {
    throw new ConfigError(
      `The new certificate covers only [${after.subjectAltName ?? ''}], ` +
        `and the current one [${before.subjectAltName ?? ''}]. Keep all names, or set ssl.allow.san.changes=true.`,
    );
  }
}

function alternativeNames({ subjectAltName }: X509Certificate): string[] {
  return subjectAltName === undefined ? [] : subjectAltName.split(', ');
}
