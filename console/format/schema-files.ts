/** Makes sense of the schema files that a user has chosen. A browser reveals their names, but not their folders. */
import { extensionOf } from '../../src/common/platform/file-extension.ts';

const TYPES: Readonly<Record<string, string>> = { '.proto': 'PROTOBUF', '.avsc': 'AVRO' };

export interface ChosenFile {
  readonly name: string;
  readonly text: string;
}

export interface SchemaFile extends ChosenFile {
  readonly schemaType: string;
  /** The names of the chosen files that it imports. */
  readonly imports: readonly string[];
}

/**
 * Names each file as it is imported, and puts it after its imports, so that the schema's own file is the last. Throws
 * unless exactly one file is imported by no other.
 */
export function inImportOrder(files: readonly ChosenFile[]): SchemaFile[] {
  const foreign = files.find(({ name }) => TYPES[extensionOf(name)] === undefined);
  if (foreign !== undefined) throw new Error(`${foreign.name} is not a .proto or .avsc file.`);

  const fileAt = (path: string) => files.find(({ name }) => name === path.split('/').at(-1));
  const importsOf = (file: ChosenFile): string[] =>
    Array.from(file.text.matchAll(/\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)["']/g), ([, path]) => path!).filter(
      (path) => !path.startsWith('google/protobuf/') && ![undefined, file].includes(fileAt(path)),
    );
  const imported = new Set(files.flatMap(importsOf).map(fileAt));
  const [main, ...others] = files.filter((each) => !imported.has(each));
  if (main === undefined || others.length > 0) {
    throw new Error('Choose one .avsc file, or one .proto file with the files that it imports.');
  }

  const ordered: SchemaFile[] = [];
  const seen = new Set<string>();
  const add = (name: string, file: ChosenFile): void => {
    if (seen.has(name)) return;
    seen.add(name);
    const imports = importsOf(file);
    for (const path of imports) add(path, fileAt(path)!);
    ordered.push({ name, text: file.text, schemaType: TYPES[extensionOf(file.name)]!, imports });
  };
  add(main.name, main);
  return ordered;
}
