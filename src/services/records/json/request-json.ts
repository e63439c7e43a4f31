/**
 * Parses the JSON in request bodies and WebSocket messages. Rejects property names and identifiers that are long enough
 * to cause hash collisions (ADR 0075).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import { MAX_KEY_LENGTH } from '../../../common/collections/safe-keys.ts';
import { checkPropertyNames, PropertyNameTooLong } from '../../../common/json/untrusted-json.ts';
import { decodeText, EncodingError } from '../../../common/platform/decode-text.ts';
import { runToEnd } from '../../../common/platform/workers/executor.ts';
import { parseKeepingText, type Steps } from './json-skeleton.ts';
import { type IsKept, JsonText } from './json-text.ts';

/** JSON shorter than this always parses quickly, so it is not checked against the limits before parsing. */
const MIN_SCANNED_LENGTH = 128 * 1024;
/**
 * The maximum number of values and of distinct property names in a request, not counting record data. They are enough
 * for 10,000 records that each have 20 values and two unique property names.
 */
const MAX_VALUES = 200_000;
const MAX_NAMES = 20_000;
/**
 * For input longer than this (the default `http.request.max.bytes`), the limits above grow in proportion to the input
 * length.
 */
const LENGTH_OF_LIMITS = 4 * 1024 * 1024;

/** Properties whose values are data rather than names, and so are exempt from the length limit for names. */
const DATA = new Set(['key', 'value', 'base64', 'json', 'data', 'schema', 'metadata', 'doc', 'expr']);
/** Objects with client-defined property names. Their values are exempt from the name length limit. */
const DATA_BY_NAME = new Set(['headers', 'configs', 'properties', 'params']);

/** Thrown if the JSON in a request is rejected, for example because it exceeds a limit. The HTTP status is 400. */
export class InvalidJsonRequest extends KafkaError {
  readonly statusCode = 400;

  constructor(message: string, options?: ErrorOptions) {
    super('INVALID_REQUEST', message, options);
  }
}

/**
 * Parses the JSON of a request. Throws `SyntaxError` if the text is not valid JSON, and `InvalidJsonRequest` if it
 * exceeds a limit.
 */
export function parseRequestJson(text: string, isKept?: IsKept): unknown {
  return runToEnd(parseSteps(text, isKept));
}

/** Like `parseRequestJson`, but parses long input in time slices and yields to the event loop before returning. */
export async function parseInSlices(text: string, isKept: IsKept | undefined, slices: Slices): Promise<unknown> {
  if (text.length < MIN_SCANNED_LENGTH) return parseRequestJson(text, isKept);
  const parsed = await slices.run(parseSteps(text, isKept));
  await slices.pause();
  return parsed;
}

function* parseSteps(text: string, isKept: IsKept | undefined): Steps<unknown> {
  let hasLongValue: boolean;
  try {
    hasLongValue = checkPropertyNames(text);
  } catch (cause) {
    throw cause instanceof PropertyNameTooLong ? new InvalidJsonRequest(cause.message, { cause }) : cause;
  }
  let parsed: unknown;
  if (text.length >= MIN_SCANNED_LENGTH) parsed = yield* parseWithinLimits(text, isKept);
  else if (isKept === undefined || isKept.mayBeIn?.(text) === false) parsed = JSON.parse(text);
  else parsed = yield* parseKeepingText(text, isKept);
  if (hasLongValue) checkNames(parsed);
  return parsed;
}

/** Throws if the JSON outside of the record data is too expensive to parse. */
function* parseWithinLimits(json: string, isKept: IsKept = () => false): Steps<unknown> {
  const scale = Math.ceil(json.length / LENGTH_OF_LIMITS);
  const limits = { values: scale * MAX_VALUES, names: scale * MAX_NAMES };
  const parsed = yield* parseKeepingText(json, isKept, limits);
  if (parsed !== undefined) return parsed;
  const excess = `${limits.values} values or ${limits.names} different property names`;
  throw new InvalidJsonRequest(`the JSON has more than ${excess} outside of record data; send smaller requests`);
}

/**
 * Checks the length of every string that is used as a name. The traversal is iterative, because recursing into deeply
 * nested JSON would overflow the stack.
 */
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

/** Decodes a request body. Throws `InvalidJsonRequest` if it is not valid text. */
export function bodyText(bytes: Buffer): string {
  try {
    return decodeText(bytes, 'the body');
  } catch (cause) {
    throw cause instanceof EncodingError ? new InvalidJsonRequest(cause.message) : cause;
  }
}
