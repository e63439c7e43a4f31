/** Parses the JSON of request bodies and WebSocket messages, and refuses names that could collide in a map (ADR 0075). */
import { KafkaError } from '../../protocol/errors.ts';
import { MAX_KEY_LENGTH } from '../collections/safe-keys.ts';
import { checkPropertyNames, PropertyNameTooLong } from '../collections/untrusted-json.ts';
import { JsonText } from './json-text.ts';

/** Makes the JSON of record keys and values keep its text. */
export type KeepText = (parsed: unknown, json: string) => unknown;

/** Properties whose strings are data, not names. */
const DATA = new Set(['key', 'value', 'base64', 'json', 'data', 'schema', 'metadata', 'doc', 'expr']);
/** Objects in which clients choose the property names, and all values are data. */
const DATA_BY_NAME = new Set(['headers', 'configs', 'properties', 'params']);

export class InvalidJsonRequest extends KafkaError {
  readonly statusCode = 400;

  constructor(message: string, options?: ErrorOptions) {
    super('INVALID_REQUEST', message, options);
  }
}

/** Throws `SyntaxError` if the text is not JSON, and `InvalidJsonRequest` for a name that is too long. */
export function parseRequestJson(text: string, keep: KeepText = (parsed) => parsed): unknown {
  let hasLongValue: boolean;
  try {
    hasLongValue = checkPropertyNames(text);
  } catch (cause) {
    throw cause instanceof PropertyNameTooLong ? new InvalidJsonRequest(cause.message, { cause }) : cause;
  }
  const parsed = keep(JSON.parse(text), text);
  if (hasLongValue) checkNames(parsed);
  return parsed;
}

/** No recursion, because JSON can be nested deeper than the stack. */
function checkNames(root: unknown): void {
  const open = [{ node: root, property: '', parent: '' }];
  const visit = (node: unknown, property: string, parent: string): void => {
    if (typeof node === 'object') open.push({ node, property, parent });
    if (typeof node !== 'string' || node.length <= MAX_KEY_LENGTH) return;
    if (DATA.has(property) || DATA_BY_NAME.has(parent)) return;
    throw new InvalidJsonRequest(`"${property}" has ${node.length} characters; the limit is ${MAX_KEY_LENGTH}`);
  };
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { node, property, parent } = next;
    if (Array.isArray(node)) {
      // The objects in a list of configs or headers have fixed properties, such as `name`.
      for (const each of node) visit(each, typeof each === 'string' ? property : '', parent);
    } else if (typeof node === 'object' && node !== null && !(node instanceof JsonText)) {
      for (const name of Object.keys(node)) visit(Reflect.get(node, name), name, property);
    }
  }
}
