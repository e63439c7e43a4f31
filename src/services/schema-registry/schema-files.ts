/**
 * Reads a schema from a user's files: a `.proto` file with its imports, a descriptor set, or an `.avsc` file. They are
 * the operator's own, so they are parsed outside the sandbox.
 */
import { basename, dirname, join, resolve } from 'node:path';
import { extensionOf } from '../../common/platform/file-extension.ts';
import { isFile, readBinaryFile, readTextFile, readTextFiles } from '../../common/platform/files/read-text-file.ts';
import { invalidSchema, invalidValue, messageOf } from './errors.ts';
import { parseAvro } from './formats/avro/avro.ts';
import { withNeighbours } from './formats/avro/neighbours.ts';
import { PlainLayout } from './formats/plain.ts';
import { scopeOf } from './formats/protobuf/descriptor.ts';
import { parseFile } from './formats/protobuf/parse.ts';
import { parseProtobuf } from './formats/protobuf/protobuf.ts';
import { splitDescriptorSet } from './formats/protobuf/serialized.ts';
import { standardImport } from './formats/protobuf/standard-imports.ts';
import type { SchemaSource } from './tasks.ts';
import type { PlainUse } from './wire.ts';

const EXTENSIONS = ['.proto', '.avsc', '.binpb', '.desc', '.dsc', '.pb', '.protoset'];

interface SchemaFile {
  /** The path by which other files import it. */
  readonly name: string;
  readonly text: string;
  readonly imports: readonly string[];
}

export interface SchemaFiles extends PlainUse {
  /** Each file comes after its imports, so the schema's own file is the last. */
  readonly files: readonly SchemaFile[];
  readonly source: SchemaSource;
}

interface FileOptions extends PlainUse {
  /** Where to look for other files. Default: the file's directory, and for Protobuf also each directory above it. */
  readonly importPaths?: readonly string[] | undefined;
}

/** Whether a name on the command line is meant as a file, and not as a subject. */
export async function isSchemaFile(name: string): Promise<boolean> {
  return EXTENSIONS.includes(extensionOf(name)) || (extensionOf(name) !== '' && (await isFile(name)));
}

/** Rejects if a file cannot be read or is invalid, or if the message type is unknown or ambiguous. */
export async function readSchemaFiles(path: string, options: FileOptions): Promise<SchemaFiles> {
  const extension = extensionOf(path);
  if (!EXTENSIONS.includes(extension)) {
    throw invalidValue(`the extension of ${path} must name its format: ${EXTENSIONS.join(', ')}`);
  }

  const read = extension === '.avsc' ? avroFiles : extension === '.proto' ? protoFiles : descriptorSet;
  const { files, source, schema } = await read(path, options);
  return { files, source, message: new PlainLayout(schema, options).message, framing: options.framing };
}

/** An Avro file does not say where its types come from, so they are searched for, and copied into it. */
async function avroFiles(path: string, { message, importPaths = [] }: FileOptions) {
  if (message !== undefined) throw invalidValue(`${path} is an Avro schema, which has no message types`);
  const given = await readTextFile(path);
  const searches = importPaths.map((directory) => readTextFiles(directory, '**/*', '.avsc'));
  const found = await Promise.all([...searches, readTextFiles(dirname(path), '*', '.avsc')]);
  const neighbours = found.map((files) => files.filter((each) => resolve(each.path) !== resolve(path)));

  const text = inFile(path, () => withNeighbours(given, neighbours));
  const source = { type: 'AVRO', text, references: [] };
  const files = [{ name: basename(path), text, imports: [] }];
  return { files, source, schema: parseAvro({ ...source, isNew: false }) };
}

async function protoFiles(path: string, { importPaths }: FileOptions) {
  const directories = importPaths ?? withParents(dirname(resolve(path)));
  const find = async (name: string): Promise<SchemaFile | undefined> => {
    for (const directory of directories) {
      if (await isFile(join(directory, name))) return protoFile(join(directory, name), name);
    }
    return undefined;
  };
  const advice = 'name its root directory with --proto-path, or importPaths in an init file';
  return linked(await protoFile(path, basename(path)), find, advice);
}

async function protoFile(path: string, name: string): Promise<SchemaFile> {
  const text = await readTextFile(path);
  return { name, text, imports: inFile(path, () => parseFile(text)).dependency ?? [] };
}

async function descriptorSet(path: string, { message }: FileOptions) {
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
  return linked(main, find, 'write the descriptor set with protoc --include_imports');
}

/**
 * Collects the files that `main` imports, and converts descriptors to text. A missing import is an error only if a type
 * is missing with it, because many imports declare nothing but options.
 */
async function linked(main: SchemaFile, find: (name: string) => Promise<SchemaFile | undefined>, importAdvice: string) {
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
    files.push({ name, text: schema.stored(false).text, imports: found });
    return { schema, references };
  };

  const { schema, references } = await add(main);
  const source = { type: 'PROTOBUF', text: files.at(-1)!.text, references };
  return { files, source, schema };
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
