/** Avro's schema resolution rules, matching `SchemaCompatibility` in the Java library. */
import { Comparison, type Incompatibility, problem } from '../format.ts';
import { type AvroType, branchName, type EnumType, type NamedType, type RecordType } from './types.ts';

type Types = Comparison<AvroType>;

/** Avro type promotions: for each reader type, the other writer types that it can read. */
const PROMOTED: Readonly<Partial<Record<AvroType['kind'], readonly string[]>>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
};

export function avroProblems(reader: AvroType, writer: AvroType): Incompatibility[] {
  const types: Types = new Comparison((...pair) => compare(types, ...pair));
  return types.of(reader, writer);
}

function compare(types: Types, reader: AvroType, writer: AvroType): Incompatibility[] {
  if (writer.kind === 'union') {
    const problems: Incompatibility[] = [];
    for (const [at, branch] of writer.branches.entries()) problems.push(...types.of(reader, branch, `/${at}`));
    return problems;
  }

  if (reader.kind === 'union') {
    for (const branch of reader.branches) {
      if ('fullName' in branch && !('fullName' in writer && hasName(branch, writer))) continue;
      if (types.fits(branch, writer)) return [];
    }
    return [
      problem('MISSING_UNION_BRANCH', '', `No union branch in {reader} can read ${branchName(writer)} from {writer}`),
    ];
  }

  if (reader.kind !== writer.kind) {
    if (PROMOTED[reader.kind]?.includes(writer.kind) === true) return [];
    return [problem('TYPE_MISMATCH', '', `The type is ${reader.kind} in {reader} and ${writer.kind} in {writer}`)];
  }

  if ('items' in reader && 'items' in writer) {
    return types.of(reader.items, writer.items, reader.kind === 'map' ? '/values' : '/items');
  }

  if (!('fullName' in reader && 'fullName' in writer)) return [];
  if (!hasName(reader, writer)) {
    const why = `The name is ${reader.fullName} in {reader} and ${writer.fullName} in {writer}, and there is no alias`;
    return [problem('NAME_MISMATCH', '/name', why)];
  }

  if (reader.kind === 'record' && writer.kind === 'record') return compareFields(types, reader, writer);
  if (reader.kind === 'enum' && writer.kind === 'enum') return compareSymbols(reader, writer);
  if (reader.kind !== 'fixed' || writer.kind !== 'fixed' || reader.size === writer.size) return [];
  return [
    problem('FIXED_SIZE_MISMATCH', '/size', `The size is ${reader.size} in {reader} and ${writer.size} in {writer}`),
  ];
}

function hasName(reader: NamedType, writer: NamedType): boolean {
  return reader.name === writer.name || reader.aliases.has(writer.fullName);
}

function compareSymbols(reader: EnumType, writer: EnumType): Incompatibility[] {
  const missing = writer.symbols.filter((symbol) => !reader.indexes.has(symbol));
  if (missing.length === 0 || typeof reader.json.get('default') === 'string') return [];
  const why = `The enum in {reader} has no default and lacks symbols from {writer}: ${missing.slice(0, 10).join(', ')}`;
  return [problem('MISSING_ENUM_SYMBOLS', '/symbols', why)];
}

function compareFields(types: Types, reader: RecordType, writer: RecordType): Incompatibility[] {
  const problems: Incompatibility[] = [];
  for (const [at, { name, aliases, type, json }] of [...reader.fields.values()].entries()) {
    const [written, second] = [...new Set([name, ...aliases])].flatMap((each) => writer.fields.get(each) ?? []);
    if (second !== undefined) {
      const why = `The field ${name} of {reader} and its aliases match several fields of {writer}`;
      problems.push(problem('NAME_MISMATCH', `/fields/${at}`, why));
    } else if (written !== undefined) problems.push(...types.of(type, written.type, `/fields/${at}/type`));
    else if (!json.has('default')) {
      const why = `The field ${name} needs a default in {reader}, because {writer} lacks it`;
      problems.push(problem('READER_FIELD_MISSING_DEFAULT_VALUE', `/fields/${at}`, why));
    }
  }
  return problems;
}
