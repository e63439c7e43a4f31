import { decodeText } from '../../../common/platform/decode-text.ts';
import { abridged, someOf } from '../../../common/text/wording.ts';
import { JsonNumber, type JsonTree, parseValue, printJson } from '../../schema-registry/formats/json-tree.ts';

const MAX_LISTED_FIELDS = 20;

interface Schemas {
  /** If the key has a schema, a string keeps its quotes. */
  readonly key: boolean;
  /** If the value has a schema, the ID `1001.0` is stored as 1001, and so that is the key. */
  readonly value: boolean;
}

/**
 * Takes a record's key from a field of its JSON value. A number keeps all its digits, and null or an empty string gives
 * no key. Throws a `SyntaxError` whose message starts with `where`.
 * @param field a property name, or else a path such as `customer.id`
 */
export function keyFromField(value: Buffer, field: string, schemas: Schemas, where: string): Buffer | null {
  const text = decodeText(value, where);
  let root: JsonTree;
  try {
    root = parseValue(text);
  } catch (cause) {
    throw new SyntaxError(`${where} has no key field, because its value is not valid JSON`, { cause });
  }

  const path = propertyOf(root, field) === undefined ? field.split('.') : [field];
  const key = path.reduce<JsonTree | undefined>((at, name) => propertyOf(at, name), root);
  if (key === undefined) {
    const known = root instanceof Map ? `its fields are ${someOf(root.keys(), MAX_LISTED_FIELDS)}` : 'it is no object';
    throw new SyntaxError(`${where} has no field ${field} to use as the key; ${abridged(known)}`);
  }

  if (key === null || key === '') return null;
  if (key instanceof JsonNumber && schemas.value) return Buffer.from(key.text.replace(/\.0+$/, ''));
  return Buffer.from(typeof key === 'string' && !schemas.key ? key : printJson(key));
}

/** The case of the name matters only if several properties differ in nothing else. */
function propertyOf(tree: JsonTree | undefined, name: string): JsonTree | undefined {
  if (!(tree instanceof Map)) return undefined;
  if (tree.has(name)) return tree.get(name);

  const similar = [...tree.keys()].filter((each) => each.toLowerCase() === name.toLowerCase());
  return similar.length === 1 ? tree.get(similar[0]!) : undefined;
}
