/** Converts the lines that `kcat -J` prints to those of `samsa consume --json`. */
import { headerEntries } from '../../../client/messages.ts';

type Json = Readonly<Record<string, unknown>>;

export function isKcatLine(json: unknown): json is Json {
  return typeof json === 'object' && json !== null && 'payload' in json && !('value' in json);
}

/**
 * Returns the converted line. What is not in kcat's form is kept, so that validating the line uses or refuses it. Throws
 * a `SyntaxError` whose message starts with `where`.
 * @param isBinary whether each character of a string stands for one byte
 */
export function fromKcatLine(line: Json, where: string, isBinary: boolean): Json {
  const bytesOf = (text: unknown): unknown => {
    if (typeof text === 'object' && text !== null) {
      throw new SyntaxError(`${where} has a key, payload or header that is not a string: run kcat -J without -s`);
    }
    if (typeof text !== 'string' || !isBinary) return text;
    if (/[^\0-\xff]/.test(text)) throw new SyntaxError(`${where} is not UTF-8, and not as kcat -J has printed it`);
    return { base64: Buffer.from(text, 'latin1').toString('base64') };
  };
  const headerOf = (name: unknown, value: unknown): Json => {
    if (value === undefined) throw new SyntaxError(`${where} has a header without a value`);
    const key = isBinary && typeof name === 'string' ? Buffer.from(name, 'latin1').toString() : name;
    return { key, value: bytesOf(value) };
  };
  // kcat prints the headers as one list in which names and values alternate, or as an object.
  const headersOf = (all: unknown): unknown => {
    if (typeof all !== 'object' || all === null) return all ?? undefined;
    const flat = Array.isArray(all) ? all : headerEntries(Object(all)).flat();
    if (typeof flat[0] !== 'string') return flat;
    return flat.flatMap((name, at) => (at % 2 === 0 ? headerOf(name, flat[at + 1]) : []));
  };

  // Like `offset`, `tstype` and `broker` only describe where the record was read.
  const { key, payload, headers, ts, tstype: _tstype, broker: _broker, ...others } = line;
  if (ts !== undefined && (others.timestamp ?? ts) !== ts) {
    throw new SyntaxError(`${where} has a ts and another timestamp: remove one of them`);
  }
  return { timestamp: ts, ...others, key: bytesOf(key), value: bytesOf(payload), headers: headersOf(headers) };
}
