/** Parses the argument of --add-scram, as in `kafka-storage format`: 'SCRAM-SHA-256=[name=alice,password=secret]'. */
import { randomBytes } from 'node:crypto';
import { saltPassword, scramMechanism } from '../../protocol/sasl/scram.ts';
import type { ScramUpsertion } from '../broker/metadata/controller-requests.ts';
import { ConfigError } from '../common/config/config-error.ts';

const SALT_BYTES = 16;

/** Throws a `ConfigError` that does not quote the argument, since it contains a password. */
export function parseScramArgument(text: string): ScramUpsertion {
  const match = /^([^=]+)=\[(.*)\]$/s.exec(text);
  const mechanism = scramMechanism(match?.[1] ?? '');
  if (match === null || mechanism === undefined) {
    throw new ConfigError(
      "--add-scram is invalid. Expected 'SCRAM-SHA-256=[name=alice,password=alice-secret]' or SCRAM-SHA-512.",
    );
  }
  const members = new Map<string, string>();
  let end = 0;
  for (const [whole, key, quoted, plain] of match[2]!.matchAll(/([a-z]+)=(?:"([^"]*)"|(?!")([^,]*))(?:,|$)/gy)) {
    members.set(key!, quoted ?? plain ?? '');
    end += whole.length;
  }
  if (end < match[2]!.length) {
    throw new ConfigError(
      '--add-scram: expected key=value,key=value; quote values that contain a comma: password="a,b"',
    );
  }
  const name = members.get('name');
  const password = members.get('password');
  const saltedText = members.get('saltedpassword');
  const saltText = members.get('salt');
  if (name === undefined) throw new ConfigError("--add-scram: You must supply 'name' to add-scram");
  if ((password === undefined) === (saltedText === undefined)) {
    throw new ConfigError("--add-scram: You must supply one of 'password' or 'saltedpassword' to add-scram");
  }
  if (saltedText !== undefined && saltText === undefined) {
    throw new ConfigError("--add-scram: You must supply 'salt' with 'saltedpassword' to add-scram");
  }
  const iterations = Number(members.get('iterations') ?? 4096);
  if (!Number.isInteger(iterations) || iterations < mechanism.minIterations) {
    throw new ConfigError(
      `--add-scram: The 'iterations' value must be >= ${mechanism.minIterations} for add-scram using ${match[1]}`,
    );
  }
  const salt = saltText === undefined ? randomBytes(SALT_BYTES) : Buffer.from(saltText, 'base64');
  const saltedPassword =
    saltedText === undefined ? saltPassword(mechanism, password!, salt, iterations) : Buffer.from(saltedText, 'base64');
  return { name, mechanism: mechanism.type, iterations, salt, saltedPassword };
}
