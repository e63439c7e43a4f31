/** Joins `.avsc` files that use each other's types into one schema. */
import { invalidSchema } from '../../errors.ts';
import { type JsonTree, parseJson, printJson } from '../json-tree.ts';
import { CanonicalWriter } from './avro.ts';
import { type AvroType, declaredNameOf, partsOf, TypeReader } from './types.ts';

export interface Neighbour {
  readonly path: string;
  readonly text: string;
}

/**
 * Returns a schema that also defines the types that it takes from the top level of other files.
 * @param directories the files of each directory, in the order in which to search them
 */
export function withNeighbours(text: string, directories: readonly (readonly Neighbour[])[]): string {
  const definitions = directories.map((files) => Map.groupBy(files.flatMap(definitionsIn), ({ name }) => name));
  const lookUp = (name: string): JsonTree | undefined => {
    const [first, ...others] = definitions.find((each) => each.has(name))?.get(name) ?? [];
    const rival = others.find(({ tree }) => printJson(tree, true) !== printJson(first!.tree, true));
    if (rival !== undefined) throw invalidSchema(`${first!.path} and ${rival.path} define ${name} differently`);
    return first?.tree;
  };

  const tree = parseJson(text);
  const type = new TypeReader(lookUp).read(tree);
  if (Array.isArray(tree) && tree.some((each) => each instanceof Map)) checkIsUnion(partsOf(type));
  return new CanonicalWriter([], false).print(type);
}

function definitionsIn({ path, text }: Neighbour) {
  try {
    return [parseJson(text)].flat().map((tree) => ({ name: declaredNameOf(tree), path, tree }));
  } catch {
    // A broken file matters only if it has a type that is needed, which is then reported as missing.
    return [];
  }
}

/**
 * Avro reads a list of types as a union, whose values start with the index of their type. But if one of them uses
 * another, the list may only be a way to define both, and its readers would expect no index.
 */
function checkIsUnion(listed: readonly AvroType[]): void {
  for (const user of listed) {
    if (user.kind !== 'record') continue;
    const used = new Set(partsOf(user));
    // The loop also visits the types that it adds.
    for (const type of used) for (const part of partsOf(type)) used.add(part);

    if (!listed.some((type) => type !== user && used.has(type))) continue;
    throw invalidSchema(
      `it lists several types. Say which one the values have in a new .avsc file beside it, and use that file: ` +
        `write "${user.fullName}" in it, with the quotes, or a list of such names for a union`,
    );
  }
}
