import { invalidSchema } from '../../errors.ts';
import type { Source } from '../format.ts';
import {
  describe,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  type MessageDescriptor,
  scopeOf,
  scopesIn,
} from './descriptor.ts';
import { parseFile } from './parse.ts';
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
  readonly extensions: Required<Member>[];
}

/** A field or an extension of a message. */
export interface Member {
  readonly field: FieldDescriptor;
  /** The file that declares it. */
  readonly file: FileDescriptor;
  /** The full name of an extension, in brackets: `[shop.note]`. */
  readonly extension?: string;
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
  /**
   * Imports that none of the schema's references provides. As in Confluent's registry, a missing import is an error
   * only if it leaves a type unresolved.
   */
  readonly missing = new Set<string>();
  readonly #references: ReadonlyMap<string, string>;
  readonly #imported = new Set<string>();
  readonly #files: FileDescriptor[] = [];

  constructor(references: Source['references']) {
    this.#references = new Map(references.map(({ name, text }) => [name, text]));
  }

  /** Links the schema's own file with its imports. Call only once. */
  link(own: FileDescriptor): void {
    this.#files.push(own);
    // Each imported file is appended to the list, so this loop also processes transitive imports.
    for (const file of this.#files) for (const path of file.dependency ?? []) this.#import(path);
    for (const file of this.#files) this.#declare(file);
    for (const file of this.#files) this.#resolveFields(file);
    for (const method of (own.service ?? []).flatMap((each) => each.method ?? [])) {
      method.inputType = this.#find(method.inputType!, scopeOf(own)).fullName;
      method.outputType = this.#find(method.outputType!, scopeOf(own)).fullName;
    }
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
      const syntax = path === 'google/protobuf/descriptor.proto' ? 'proto2' : 'proto3';
      this.#files.push({ package: 'google.protobuf', syntax, dependency: IMPORTS[path] ?? [], ...describe(types) });
    }
  }

  #declare(file: FileDescriptor): void {
    const all = this.declarations;
    for (const [scope, { nestedType = [], enumType = [] }] of scopesIn(file)) {
      for (const [at, { name }] of [...nestedType, ...enumType].entries()) {
        const fullName = `${scope}.${name}`;
        const message = nestedType[at];
        if (all.has(fullName)) throw invalidSchema(`${fullName.slice(1)} is declared twice`);
        all.set(fullName, { fullName, file, message, enum: enumType[at - nestedType.length], all, extensions: [] });
      }
    }
  }

  #resolveFields(file: FileDescriptor): void {
    for (const [scope, { field: fields = [], extension = [] }] of scopesIn(file)) {
      for (const field of [...fields, ...extension]) this.#resolveField(field, scope);
      for (const field of extension) {
        const name = `${scope}.${field.name}`.slice(1);
        this.declarations.get(field.extendee!)!.extensions.push({ field, file, extension: `[${name}]` });
      }
    }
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
