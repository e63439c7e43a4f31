/** Converts the lines that `kcat -J` prints to those of `samsa consume --json`. */

type Json = Readonly<Record<string, unknown>>;

const OWN_PROPERTIES = ['tstype', 'ts', 'broker', 'payload'];

export function isKcatLine(json: unknown): json is Json {
  return typeof json === 'object' && json !== null && 'payload' in json && !('value' in json);
}

/**
 * Returns the converted line, which still has to be validated. Throws a `SyntaxError` whose message starts with `where`.
 * @param isBinary whether each character of a string stands for one byte
 */
export function fromKcatLine(line: Json, where: string, isBinary: boolean): Json {
  const bytesOf = (text: unknown): unknown => {
    if (typeof text === 'object' && text !== null) {
      throw new SyntaxError(`${where} has a key or payload that is not a string: run kcat -J without -s`);
    }
    if (typeof text !== 'string' || !isBinary) return text;
    if (/[^\0-\xff]/.test(text)) throw new SyntaxError(`${where} is not UTF-8, and not as kcat -J has printed it`);
    return { base64: Buffer.from(text, 'latin1').toString('base64') };
  };
  const nameOf = (text: unknown): unknown =>
    isBinary && typeof text === 'string' ? Buffer.from(text, 'latin1').toString() : text;

  const { key, payload, ts, headers } = line;
  // kcat prints the headers as one list in which names and values alternate. Old versions print an object.
  const flat: unknown[] = Array.isArray(headers) ? headers : Object.entries(headers ?? {}).flat();
  return {
    ...Object.fromEntries(Object.entries(line).filter(([name]) => !OWN_PROPERTIES.includes(name))),
    key: bytesOf(key),
    value: bytesOf(payload),
    headers: flat.flatMap((name, at) => (at % 2 === 0 ? { key: nameOf(name), value: bytesOf(flat[at + 1]) } : [])),
    timestamp: ts,
  };
}
