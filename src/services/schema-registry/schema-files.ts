/**
 * Reads a schema from a user's files: a `.proto` file with its imports, a descriptor set, or an `.avsc` file. They are
 * the operator's own, so they are parsed outside the sandbox.
 */
import { basename, dirname, extname, join, resolve } from 'node:path';
import { readBinaryFile, readTextFile } from '../../common/platform/files/read-text-file.ts';
import { invalidSchema, invalidValue, messageOf } from './errors.ts';
import { parseAvro } from './formats/avro/avro.ts';
import { scopeOf } from './formats/protobuf/descriptor.ts';
import { parseFile } from './formats/protobuf/parse.ts';
import { parseProtobuf } from './formats/protobuf/protobuf.ts';
import { splitDescriptorSet } from './formats/protobuf/serialized.ts';
import { standardImport } from './formats/protobuf/standard-imports.ts';
import type { SchemaSource } from './tasks.ts';

const EXTENSIONS = ['.proto', '.avsc', '.binpb', '.desc', '.dsc', '.pb', '.protoset'];

interface SchemaFile {
  /** The path by which other files import it. */
  readonly name: string;
  readonly text: string;
  readonly imports: readonly string[];
}

export interface SchemaFiles {
  /** Each file comes after its imports, so the schema's own file is the last. */
  readonly files: readonly SchemaFile[];
  readonly source: SchemaSource;
  /** Protobuf only: the full name of the message type. */
  readonly message: string | undefined;
}

interface FileOptions {
  readonly message?: string | undefined;
  /** Where to look for imports. Default: the file's directory, and then each directory above it. */
  readonly importPaths?: readonly string[] | undefined;
}

export function isSchemaFile(path: string): boolean {
  return EXTENSIONS.includes(extname(path));
}

/** Rejects if a file cannot be read or is invalid, or if the message type is unknown or ambiguous. */
export async function readSchemaFiles(path: string, { message, importPaths }: FileOptions): Promise<SchemaFiles> {
  if (!isSchemaFile(path)) throw invalidValue(`${path} must have one of the extensions ${EXTENSIONS.join(', ')}`);
  if (extname(path) === '.avsc') return avroFile(path, message);
  if (extname(path) !== '.proto') return descriptorSet(path, message);

  const directories = importPaths ?? withParents(dirname(resolve(path)));
  const find = async (name: string): Promise<SchemaFile | undefined> => {
    for (const directory of directories) {
      const found = await protoFile(join(directory, name), name).catch((failure: NodeJS.ErrnoException) => {
        if (failure.code !== 'ENOENT' && failure.code !== 'ENOTDIR') throw failure;
      });
      if (found !== undefined) return found;
    }
    return undefined;
  };
  const advice = 'name its root directory with --proto-path, or importPaths in an init file';
  return linked(await protoFile(path, basename(path)), find, message, advice);
}

async function avroFile(path: string, message: string | undefined): Promise<SchemaFiles> {
  if (message !== undefined) throw invalidValue(`${path} is an Avro schema, which has no message types`);
  const given = await readTextFile(path);
  const { text } = inFile(path, () => parseAvro({ text: given, references: [], isNew: false }));
  const files = [{ name: basename(path), text, imports: [] }];
  return { files, source: { type: 'AVRO', text, references: [] }, message };
}

async function protoFile(path: string, name: string): Promise<SchemaFile> {
  const text = await readTextFile(path);
  return { name, text, imports: inFile(path, () => parseFile(text)).descriptor.dependency ?? [] };
}

async function descriptorSet(path: string, message: string | undefined): Promise<SchemaFiles> {
  const bytes = await readBinaryFile(path);
  const files = inFile(path, () => splitDescriptorSet(bytes)).map(({ name, descriptor, base64 }) => {
    const types = (descriptor.messageType ?? []).map((each) => `${scopeOf(descriptor)}.${each.name}`.slice(1));
    return { name, text: base64, imports: descriptor.dependency ?? [], types };
  });

  const own = files.filter(({ name, types }) => types.length > 0 && standardImport(name) === undefined);
  const isWanted = (type: string): boolean =>
    message === undefined || [type, type.split('.').at(-1)].some((name) => `${message}.`.startsWith(`${name}.`));
  const [main, ...others] = own.filter(({ types }) => types.some(isWanted));
  if (main === undefined || others.length > 0) {
    throw invalidValue(`name one of the message types in ${path}: ${own.flatMap(({ types }) => types).join(', ')}`);
  }

  const find = async (name: string) => files.find((each) => each.name === name);
  return linked(main, find, message, 'write the descriptor set with protoc --include_imports');
}

/**
 * Collects the files that `main` imports, and converts descriptors to text. A missing import is an error only if a type
 * is missing with it, because many imports declare nothing but options.
 */
async function linked(
  main: SchemaFile,
  find: (name: string) => Promise<SchemaFile | undefined>,
  given: string | undefined,
  importAdvice: string,
): Promise<SchemaFiles> {
  const files: SchemaFile[] = [];
  const seen = new Set<string>();
  const missing: string[] = [];

  const add = async ({ name, text, imports }: SchemaFile) => {
    for (const each of imports) {
      if (seen.has(each) || standardImport(each) !== undefined) continue;
      seen.add(each);
      const found = await find(each);
      if (found === undefined) missing.push(each);
      else await add(found);
    }

    const references = files.map((each) => ({ name: each.name, text: each.text }));
    const advice = missing.length === 0 ? '' : `. The import ${missing[0]} was not found: ${importAdvice}`;
    const schema = inFile(name, () => parseProtobuf({ text, references, isNew: false }), advice);
    const found = imports.filter((each) => references.some((reference) => reference.name === each));
    files.push({ name, text: schema.text, imports: found });
    return { schema, references };
  };

  const { schema, references } = await add(main);
  const source = { type: 'PROTOBUF', text: schema.text, references };
  return { files, source, message: schema.plainMessageType?.(given) };
}

function withParents(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...withParents(parent)];
}

function inFile<T>(name: string, parse: () => T, advice = ''): T {
  try {
    return parse();
  } catch (cause) {
    throw invalidSchema(`${name}: ${messageOf(cause).replace(/^Invalid schema: /, '')}${advice}`, cause);
  }
}
