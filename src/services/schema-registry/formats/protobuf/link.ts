import protobuf from 'protobufjs';
import { invalidSchema } from '../../errors.ts';
import type { Source } from '../format.ts';
import {
  describe,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  isMapEntry,
  type MessageDescriptor,
  scalarOf,
  scopeOf,
  scopesIn,
} from './descriptor.ts';
import { type ProtoFile, parseFile } from './parse.ts';
import { standardImport } from './standard-imports.ts';

/** The declaration of a message or enum type in a `.proto` file. */
export interface Declaration {
  /** The fully qualified name, with a leading dot. */
  readonly fullName: string;
  readonly file: FileDescriptor;
  /** The message descriptor, or undefined if the declaration is an enum. */
  readonly message: MessageDescriptor | undefined;
  readonly enum: EnumDescriptor | undefined;
  /** All declarations in the schema that this declaration belongs to, keyed by full name. */
  readonly all: ReadonlyMap<string, Declaration>;
}

/**
 * The import statements of the standard `.proto` files. They are listed here because the copies bundled with protobufjs
 * omit them.
 */
const IMPORTS: Readonly<Record<string, string[]>> = {
  'google/protobuf/api.proto': ['google/protobuf/type.proto'],
  'google/protobuf/type.proto': ['google/protobuf/any.proto', 'google/protobuf/source_context.proto'],
};
const MAX_FIELD_NUMBER = 2 ** 29 - 1;

/**
 * Resolves the type names in a file and its imports using Protobuf's scoping rules. The resolver in protobufjs is not
 * used, because it also searches unrelated messages.
 */
export class Linker {
  readonly declarations = new Map<string, Declaration>();
  /** Extension fields, keyed by the full name of the extended message and then by the extension's full name. */
  readonly extensions = new Map<string, Map<string, FieldDescriptor>>();
  /**
   * Imports that none of the schema's references provides. As in Confluent's registry, a missing import is an error
   * only if it leaves a type unresolved.
   */
  readonly missing = new Set<string>();
  /** The protobufjs namespace that holds the types from all files. It is used to encode and decode values. */
  readonly root = new protobuf.Root();
  readonly #references: ReadonlyMap<string, string>;
  readonly #imported = new Set<string>();
  readonly #files: ProtoFile[] = [];

  constructor(references: Source['references']) {
    this.#references = new Map(references.map(({ name, text }) => [name, text]));
  }

  /** Links the schema's own file with its imports. Call only once. */
  link(own: ProtoFile): void {
    this.#files.push(own);
    // Each imported file is appended to the list, so this loop also processes transitive imports.
    for (const { descriptor } of this.#files) for (const path of descriptor.dependency ?? []) this.#import(path);
    for (const file of this.#files) this.#declare(file);
    for (const { fullName, message } of this.declarations.values()) {
      const type = message && this.#objectOf(fullName);
      for (const field of message?.field ?? []) {
        this.#resolveField(field, fullName);
        // protobufjs has no separate object for a map entry type, so set the value type on the map field itself.
        const entry = this.declarations.get(field.typeName ?? '')?.message;
        const object = type instanceof protobuf.Type ? fieldObject(type, field.name!, entry) : undefined;
        const named = object instanceof protobuf.MapField ? entry?.field?.[1]?.typeName : field.typeName;
        if (object !== undefined && named !== undefined) object.type = this.#find(named, fullName).fullName;
      }
    }
    for (const file of this.#files) this.#declareExtensions(file);
    const scope = scopeOf(own.descriptor);
    for (const method of (own.descriptor.service ?? []).flatMap((each) => each.method ?? [])) {
      method.inputType = this.#find(method.inputType!, scope).fullName;
      method.outputType = this.#find(method.outputType!, scope).fullName;
    }
  }

  #declareExtensions({ descriptor: file, extensions = [] }: ProtoFile): void {
    for (const [scope, { extension = [] }] of scopesIn(file)) {
      for (const field of extension) {
        this.#resolveField(field, scope);
        const ofType = this.extensions.get(field.extendee!) ?? new Map<string, FieldDescriptor>();
        this.extensions.set(field.extendee!, ofType.set(`${scope}.${field.name}`, field));
      }
    }

    for (const [at, object] of extensions.entries()) {
      const { extendee, typeName = object.type } = file.extension![at]!;
      // Custom options are not part of any value, and those of unrelated files may share a number.
      if (extendee!.startsWith('.google.protobuf.')) continue;
      this.#packageOf(file).add(Object.assign(object, { extend: extendee, type: typeName }));
    }
  }

  #objectOf(fullName: string): protobuf.ReflectionObject | null {
    let found: protobuf.ReflectionObject | null = this.root;
    for (const name of fullName.split('.').slice(1)) {
      found = found instanceof protobuf.Namespace || found instanceof protobuf.Type ? found.get(name) : null;
    }
    return found;
  }

  #import(path: string): void {
    if (this.#imported.has(path)) return;
    this.#imported.add(path);
    const found = standardImport(path) ?? this.#references.get(path);
    if (found === undefined) this.missing.add(path);
    else if (typeof found === 'string') this.#files.push(parseFile(found));
    else {
      // Skip types that were already imported, because some standard files declare the same types.
      const types = found.filter(({ name }) => !this.#imported.has(`.${name}`));
      for (const { name } of types) this.#imported.add(`.${name}`);
      this.#files.push({
        descriptor: {
          package: 'google.protobuf',
          syntax: 'proto3',
          dependency: IMPORTS[path] ?? [],
          ...describe(types),
        },
        types,
      });
    }
  }

  #declare({ descriptor: file, types }: ProtoFile): void {
    const all = this.declarations;
    for (const [scope, { nestedType = [], enumType = [] }] of scopesIn(file)) {
      for (const [at, { name }] of [...nestedType, ...enumType].entries()) {
        const fullName = `${scope}.${name}`;
        const message = nestedType[at];
        if (all.has(fullName)) throw invalidSchema(`${fullName.slice(1)} is declared twice`);
        all.set(fullName, { fullName, file, message, enum: enumType[at - nestedType.length], all });
      }
    }
    for (const type of types) this.#packageOf(file).add(type);
  }

  #packageOf(file: FileDescriptor): protobuf.Namespace {
    return file.package === undefined ? this.root : this.root.define(file.package);
  }

  #resolveField(field: FieldDescriptor, scope: string): void {
    const { name, number = 0, typeName, extendee } = field;
    if (number < 1 || number > MAX_FIELD_NUMBER) {
      throw invalidSchema(`the field ${name} has the invalid number ${number}`);
    }
    if (extendee !== undefined) field.extendee = this.#find(extendee, scope).fullName;
    if (typeName === undefined) return;
    const { fullName, message } = this.#find(typeName, scope);
    field.typeName = fullName;
    field.type ??= message === undefined ? 'TYPE_ENUM' : 'TYPE_MESSAGE';
  }

  /** Resolves a type name, searching from the innermost scope outwards. */
  #find(name: string, scope: string): Declaration {
    for (let outer = scope; ; outer = outer.slice(0, outer.lastIndexOf('.'))) {
      const found = this.declarations.get(name.startsWith('.') ? name : `${outer}.${name}`);
      if (found !== undefined) return found;
      if (outer !== '') continue;
      const hint = this.missing.size === 0 ? '' : `; missing references: ${[...this.missing].slice(0, 5).join(', ')}`;
      throw invalidSchema(`the type ${name} is not declared or imported${hint}`);
    }
  }
}

/** protobufjs treats a map with an explicit entry type as a repeated message, so replace it with a map field. */
function fieldObject(type: protobuf.Type, name: string, entry: MessageDescriptor | undefined) {
  const object = type.fields[name];
  const [key, value] = isMapEntry(entry) ? (entry?.field ?? []) : [];
  const isEntry = key?.number === 1 && value?.number === 2 && Object.hasOwn(protobuf.types.mapKey, scalarOf(key));
  if (object?.repeated !== true || !isEntry) return object;
  const map = new protobuf.MapField(name, object.id, scalarOf(key), value.typeName ?? scalarOf(value), object.options);
  type.remove(object).add(Object.assign(map, { jsonName: object.jsonName }));
  return map;
}
