import { hasIds, hasLimits, maxLengthOf } from './request-limits.ts';
import {
  type Field,
  type Fields,
  inVersions,
  isNullable,
  isTagged,
  type Message,
  type ScalarKind,
} from './schema/table.ts';
import { DecodeError, EncodeError } from './wire/decode-error.ts';
import { ZERO_UUID } from './wire/uuid-text.ts';

/**
 * Compiles an encoder or a decoder. If `inSteps` is true, the result is a generator function that yields periodically.
 */
export function compileSource(
  direction: 'decoder' | 'encoder',
  message: Message,
  version: number,
  exact: boolean,
  inSteps = false,
) {
  const generator = new SourceGenerator(message, version, exact, inSteps);
  const name = generator[direction](message.fields, message.name, inSteps);
  const build = new Function(
    'DecodeError',
    'EncodeError',
    'EMPTY',
    `'use strict';\n${generator.functions.join('\n')}\nreturn ${name};`,
  );
  return build(DecodeError, EncodeError, Buffer.alloc(0));
}

/** The minimum encoded size of each scalar kind, used to check array lengths before allocating. */
const MINIMUM_BYTES: Record<ScalarKind, number> = {
  bool: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  uint32: 4,
  int64: 8,
  int64bits: 8,
  float64: 8,
  string: 1,
  uuid: 16,
  bytes: 1,
  records: 1,
};

/** An incremental encoder yields once after every `STEP_MASK + 1` array elements. */
const STEP_MASK = 63;

/**
 * Generates the source code of a message's encoder and decoder for one version. Each struct, array and nullable field
 * gets its own function, so that V8 can inline them.
 */
class SourceGenerator {
  readonly functions: string[] = [];
  readonly flexible: boolean;
  readonly #version: number;
  readonly #exact: boolean;
  readonly #hasLimits: boolean;
  /**
   * Whether the functions that process arrays are emitted as generator functions, so that they can yield periodically.
   */
  #inSteps: boolean;

  constructor(message: Message, version: number, exact: boolean, inSteps: boolean) {
    this.#version = version;
    this.#exact = exact;
    this.#hasLimits = hasLimits(message);
    this.#inSteps = inSteps;
    this.flexible = inVersions(message.flexible, version);
  }

  #present(field: Field): boolean {
    return inVersions(field.versions, this.#version) && !isTagged(field, this.#version);
  }

  #compact(field: Field): boolean {
    return field.options.flexible === undefined ? this.flexible : inVersions(field.options.flexible, this.#version);
  }

  #kind(kind: ScalarKind): ScalarKind {
    return this.#exact && kind === 'int64' ? 'int64bits' : kind;
  }

  #add(prefix: string, parameters: string, body: string, hasSteps = false): string {
    const name = `${prefix}${this.functions.length}`;
    this.functions.push(`function${hasSteps ? '*' : ''} ${name}(${parameters}) {\n${body}\n}`);
    return name;
  }

  /**
   * Whether the functions generated for a struct must be generator functions. This is the case if the codec is
   * incremental and the struct contains arrays.
   */
  #hasSteps(fields: Fields): boolean {
    return (
      this.#inSteps &&
      Object.values(fields).some(
        (field) =>
          inVersions(field.versions, this.#version) &&
          (field.kind === 'array' || (field.kind === 'struct' && this.#hasSteps(field.fields!))),
      )
    );
  }

  #call(name: string, args: string, hasSteps: boolean): string {
    return hasSteps ? `(yield* ${name}(${args}))` : `${name}(${args})`;
  }

  /** Runs `generate` so that it emits plain functions, not generators. Tagged fields are encoded this way. */
  #withoutSteps<T>(generate: () => T): T {
    const inSteps = this.#inSteps;
    this.#inSteps = false;
    const generated = generate();
    this.#inSteps = inSteps;
    return generated;
  }

  #tagged(fields: Fields): [string, Field][] {
    return Object.entries(fields)
      .filter(([, field]) => inVersions(field.versions, this.#version) && isTagged(field, this.#version))
      .sort(([, a], [, b]) => a.options.tag! - b.options.tag!);
  }

  // Defaults

  /** Returns the source code of an expression that evaluates to the field's default value. */
  #default(field: Field, path: string): string {
    const value = field.options.default;
    if (value === null) return 'null';
    switch (field.kind) {
      case 'array':
        return '[]';
      case 'struct':
        return `${this.#defaultStruct(field.fields!, path)}()`;
      case 'string':
        return JSON.stringify(value ?? '');
      case 'uuid':
        return JSON.stringify(value ?? ZERO_UUID);
      case 'bytes':
      case 'records':
        return 'EMPTY';
      case 'bool':
        return String(value ?? false);
      case 'int64':
      case 'int64bits':
        return this.#kind(field.kind) === 'int64bits' ? `${BigInt(value ?? 0)}n` : String(value ?? 0);
      default:
        return String(value ?? 0);
    }
  }

  #defaultStruct(fields: Fields, path: string): string {
    const members = Object.entries(fields).map(
      ([name, field]) => `${name}: ${this.#default(field, `${path}.${name}`)}`,
    );
    return this.#add('default', '', `return { ${members.join(', ')} };`);
  }

  /** Source of an expression that tests whether `value` equals the field's default. */
  #isDefault(field: Field, value: string): string {
    const byDefault = field.options.default;
    if (byDefault === null) return `${value} === null`;
    switch (field.kind) {
      case 'array':
      case 'bytes':
      case 'records':
        return `${value} !== null && ${value}.length === 0`;
      case 'struct':
        return `${value} !== null && ${this.#isDefaultStruct(field.fields!)}(${value})`;
      default:
        return `${value} === ${this.#default(field, '')}`;
    }
  }

  #isDefaultStruct(fields: Fields): string {
    const tests = Object.entries(fields).map(
      ([name, field]) => `(o.${name} === undefined || (${this.#isDefault(field, `o.${name}`)}))`,
    );
    return this.#add('isDefault', 'o', `return ${tests.join(' && ')};`);
  }

  // Decoding

  /**
   * Emits the function that decodes a struct.
   * @param hasSteps pass true to emit a generator function even if it never yields
   */
  decoder(fields: Fields, path: string, hasSteps = this.#hasSteps(fields)): string {
    const members = Object.entries(fields).map(([name, field]) => {
      const at = `${path}.${name}`;
      return `    ${name}: ${this.#present(field) ? this.#read(field, at) : this.#default(field, at)},`;
    });
    const tagged = this.flexible ? this.#readTagged(fields, path) : '';
    const body = `  const o = {\n${members.join('\n')}\n  };\n${tagged}  return o;`;
    return this.#add('decode', 'r', body, hasSteps);
  }

  /**
   * Kafka never writes a tag twice, but reads every copy and keeps the last. This rejects a repeated known tag instead,
   * because one struct could otherwise fill the whole message, and decoding pauses only between array elements.
   */
  #readTagged(fields: Fields, path: string): string {
    const cases = this.#tagged(fields).map(
      ([name, field], index) => `      case ${field.options.tag}:
        if (seen === (seen |= ${1 << index})) throw new DecodeError('${path}: tagged field ' + tag + ' is repeated');
        o.${name} = ${this.#read(field, `${path}.${name}`)};
        break;`,
    );
    return `  for (let count = r.taggedFieldCount()${cases.length > 0 ? ', seen = 0' : ''}; count > 0; count--) {
    const tag = r.uvarint();
    const size = r.uvarint();
    if (size > r.remaining) throw new DecodeError('${path}: tagged field ' + tag + ' of ' + size + ' bytes, ' + r.remaining + ' are left');
    const end = r.position + size;
    switch (tag) {
${cases.join('\n')}
      default: (o.unknownTaggedFields ??= []).push(r.unknownTag(tag, size));
    }
    if (r.position !== end) throw new DecodeError('${path}: tagged field ' + tag + ' does not fill its ' + size + ' bytes');
  }
`;
  }

  /** Returns the source code of an expression that reads the field. */
  #read(field: Field, path: string): string {
    const compact = this.#compact(field);
    const nullable = isNullable(field, this.#version);
    if (field.kind === 'array') {
      return this.#call(this.#arrayReader(field, compact, nullable, path), 'r', this.#inSteps);
    }
    if (field.kind === 'struct') {
      const decode = this.#call(this.decoder(field.fields!, path), 'r', this.#hasSteps(field.fields!));
      if (!nullable) return decode;
      // Kafka encodes a null struct as the int8 value −1, except in the tagged field section, where it uses the
      // unsigned varint 0.
      return isTagged(field, this.#version)
        ? `(r.uvarint() === 0 ? null : ${decode})`
        : `(r.int8() < 0 ? null : ${decode})`;
    }
    return this.#readScalar(field, this.#kind(field.kind), compact, nullable, path);
  }

  /** @param kind the kind of the field or, for an array, of its elements */
  #readScalar(field: Field, kind: ScalarKind, compact: boolean, nullable: boolean, path: string): string {
    const sized = {
      string: ['stringLength', 'utf8'],
      bytes: ['bytesLength', 'slice'],
      records: ['bytesLength', 'slice'],
    };
    if (kind !== 'string' && kind !== 'bytes' && kind !== 'records') {
      return this.#hasLimits && hasIds(field, path) ? `r.checkId(r.${kind}(), '${path}')` : `r.${kind}()`;
    }
    const [length, read] = sized[kind];
    const none = nullable ? 'return null;' : `throw new DecodeError('${path} must not be null');`;
    const maxLength = this.#hasLimits && kind === 'string' ? maxLengthOf(field, path) : undefined;
    const value = maxLength === undefined ? `r.${read}(n)` : `r.checkName(r.${read}(n), ${maxLength}, '${path}')`;
    const name = this.#add(
      'read',
      'r',
      `  const n = r.${length}(${compact});\n  if (n < 0) ${none}\n  return ${value};`,
    );
    return `${name}(r)`;
  }

  #arrayReader(field: Field, compact: boolean, nullable: boolean, path: string): string {
    const { element } = field;
    const minimum = typeof element === 'string' ? MINIMUM_BYTES[element] : this.#minimumBytes(element!);
    const read =
      typeof element === 'string'
        ? this.#readScalar(field, this.#kind(element), compact, false, path)
        : this.#call(this.decoder(element!, path), 'r', this.#hasSteps(element!));
    const none = nullable ? 'return null;' : `throw new DecodeError('${path} must not be null');`;
    const step = this.#inSteps ? 'if (r.endsStep()) yield; ' : '';
    return this.#add(
      'array',
      'r',
      `  const n = r.arrayLength(${compact}, ${Math.max(1, minimum)});
  if (n < 0) ${none}
  const values = [];
  for (let i = 0; i < n; i++) { ${step}values.push(${read}); }
  return values;`,
      this.#inSteps,
    );
  }

  #minimumBytes(fields: Fields): number {
    let size = this.flexible ? 1 : 0;
    for (const field of Object.values(fields)) {
      if (!this.#present(field)) continue;
      if (field.kind === 'array') {
        size += 1;
      } else if (field.kind === 'struct') {
        size += isNullable(field, this.#version) ? 1 : this.#minimumBytes(field.fields!);
      } else {
        size += MINIMUM_BYTES[field.kind];
      }
    }
    return size;
  }

  // Encoding

  /**
   * Emits the function that encodes a struct.
   * @param hasSteps pass true to emit a generator function even if it never yields
   */
  encoder(fields: Fields, path: string, hasSteps = this.#hasSteps(fields)): string {
    const lines: string[] = [];
    for (const [name, field] of Object.entries(fields)) {
      const at = `${path}.${name}`;
      if (this.#present(field)) {
        lines.push(
          `  { let v = o.${name}; if (v === undefined) v = ${this.#default(field, at)}; ${this.#write(field, at)} }`,
        );
      } else if (!inVersions(field.versions, this.#version) && field.options.ignorable !== true) {
        lines.push(
          `  if (o.${name} !== undefined && !(${this.#isDefault(field, `o.${name}`)})) throw new EncodeError('${at} does not exist in version ${this.#version}');`,
        );
      }
    }
    if (this.flexible) lines.push(this.#withoutSteps(() => this.#writeTagged(fields, path)));
    return this.#add('encode', 'o, w', lines.join('\n'), hasSteps);
  }

  #writeTagged(fields: Fields, path: string): string {
    const tagged = this.#tagged(fields);
    if (tagged.length === 0) {
      return `  const unknown = o.unknownTaggedFields;
  if (unknown === undefined || unknown.length === 0) w.uvarint(0);
  else w.taggedFields(unknown);`;
    }
    // Generate a separate function for each tagged field. An inline closure would be allocated for every message, even
    // though few messages have tagged fields.
    const known = tagged.map(([name, field]) => {
      const write = this.#add('writeTag', 'w, v', this.#write(field, `${path}.${name}`));
      return `  if (o.${name} !== undefined && !(${this.#isDefault(field, `o.${name}`)})) (tags ??= []).push({ tag: ${field.options.tag}, data: w.detached(${write}, o.${name}) });`;
    });
    return `  let tags = o.unknownTaggedFields === undefined ? undefined : [...o.unknownTaggedFields];
${known.join('\n')}
  if (tags === undefined || tags.length === 0) w.uvarint(0);
  else w.taggedFields(tags.sort((a, b) => a.tag - b.tag));`;
  }

  /** Returns the source code of the statements that write the value of the variable `v`. */
  #write(field: Field, path: string): string {
    const compact = this.#compact(field);
    const nullable = isNullable(field, this.#version);
    const rejectNull = `if (v === null) throw new EncodeError('${path} must not be null in version ${this.#version}');`;

    switch (field.kind) {
      case 'array': {
        const { element } = field;
        const write =
          typeof element === 'string'
            ? this.#writeScalar(this.#kind(element), 'e', compact)
            : `${this.#call(this.encoder(element!, path), 'e, w', this.#hasSteps(element!))};`;
        const step = this.#inSteps ? `if ((++i & ${STEP_MASK}) === 0) yield; ` : '';
        const body = `w.arrayLength(v.length, ${compact}); ${this.#inSteps ? 'let i = 0; ' : ''}for (const e of v) { ${step}${write} }`;
        return nullable ? `if (v === null) w.nullBytes(${compact}); else { ${body} }` : `${rejectNull} ${body}`;
      }
      case 'struct': {
        const write = `${this.#call(this.encoder(field.fields!, path), 'v, w', this.#hasSteps(field.fields!))};`;
        const none = isTagged(field, this.#version) ? 'w.uvarint(0)' : 'w.int8(-1)';
        return nullable ? `if (v === null) ${none}; else { w.int8(1); ${write} }` : `${rejectNull} ${write}`;
      }
      case 'string':
      case 'bytes':
      case 'records': {
        const none = field.kind === 'string' ? `w.nullString(${compact})` : `w.nullBytes(${compact})`;
        const isText = field.kind === 'string' && /(errorMessage|statusDetail)$/i.test(path);
        const write = isText
          ? `w.${nullable ? 'errorMessage' : 'text'}(v, ${compact});`
          : this.#writeScalar(field.kind, 'v', compact);
        return nullable ? `if (v === null) ${none}; else ${write}` : `${rejectNull} ${write}`;
      }
      default:
        return this.#writeScalar(this.#kind(field.kind), 'v', compact);
    }
  }

  #writeScalar(kind: ScalarKind, value: string, compact: boolean): string {
    const sized = kind === 'string' || kind === 'bytes' || kind === 'records';
    return sized ? `w.${kind}(${value}, ${compact});` : `w.${kind}(${value});`;
  }
}
