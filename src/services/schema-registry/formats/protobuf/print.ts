/** Writes a descriptor as a `.proto` file. Confluent's clients for Python, Go and .NET register descriptors instead of text. */
import { isUtf8 } from 'node:buffer';
import {
  camelCase,
  type DescriptorWithReservations,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  isMapEntry,
  type MessageDescriptor,
  type Range,
  type ServiceDescriptor,
  scalarOf,
} from './descriptor.ts';
import { escaped, type Option, type OptionValue } from './tokens.ts';

export function printFile(file: FileDescriptor): string {
  const { syntax = 'proto2', edition, dependency = [] } = file;
  const isPublic = new Set(file.publicDependency);
  const isWeak = new Set(file.weakDependency);
  const modifier = (at: number): string => (isPublic.has(at) ? 'public ' : isWeak.has(at) ? 'weak ' : '');
  const head = [
    edition === undefined ? `syntax = "${syntax}";` : `edition = "${String(edition).replace('EDITION_', '')}";`,
    ...(file.package === undefined ? [] : [`package ${file.package};`]),
  ];
  const blocks = [
    head,
    dependency.map((path, at) => `import ${modifier(at)}${JSON.stringify(path)};`),
    optionLines(file.options),
  ];
  for (const each of file.messageType ?? []) blocks.push(message(each, syntax));
  blocks.push(...(file.enumType ?? []).map((each) => enumeration(each, syntax)), extensions(file.extension, syntax));
  blocks.push(...(file.service ?? []).map(service));
  return `${blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')}\n`;
}

function message(type: MessageDescriptor, syntax: string): string[] {
  const { field: fields = [], nestedType = [], oneofDecl = [] } = type;
  const lines = [...optionLines(type.options), ...reserved(type, 1, syntax)];
  const entries = new Set<MessageDescriptor>();

  // Use the `map<>` syntax only for map entry types that come after all regular nested messages. Using it for an
  // earlier one would change the indexes of the nested messages, which encoded values refer to.
  const lastRegular = nestedType.findLastIndex((each) => !isMapEntry(each));
  const implicit = nestedType.slice(lastRegular + 1);

  const printedOneofs = new Set<number>();
  for (const each of fields) {
    const { oneofIndex, typeName = '' } = each;
    const entry = implicit.find(({ name }) => typeName.endsWith(`.${name}`));
    const group = nestedType.find(({ name }) => each.type === 'TYPE_GROUP' && typeName.endsWith(`.${name}`));

    if (group !== undefined) {
      entries.add(group);
      const [, ...body] = message(group, syntax);
      lines.push(`${labelOf(each)} group ${group.name} = ${each.number} {`, ...body);
    } else if (entry !== undefined) {
      entries.add(entry);
      lines.push(field(each, `map<${entry.field?.map(typeText).join(', ')}>`));
    } else if (oneofIndex === undefined || each.proto3Optional === true) lines.push(labelled(each, syntax));
    else if (!printedOneofs.has(oneofIndex)) {
      printedOneofs.add(oneofIndex);
      const members = fields.filter((other) => other.oneofIndex === oneofIndex);
      const { name, options } = oneofDecl[oneofIndex] ?? {};
      const body = [...optionLines(options), ...members.map((member) => field(member, typeText(member)))];
      lines.push(...block(`oneof ${name}`, body));
    }
  }

  lines.push(...ranges('extensions', type.extensionRange, 1), ...extensions(type.extension, syntax));
  for (const each of nestedType) if (!entries.has(each)) lines.push('', ...message(each, syntax));
  for (const each of type.enumType ?? []) lines.push('', ...enumeration(each, syntax));
  return block(`message ${type.name}`, lines);
}

function labelOf(each: FieldDescriptor): string {
  return String(each.label ?? 'LABEL_OPTIONAL')
    .slice('LABEL_'.length)
    .toLowerCase();
}

function labelled(each: FieldDescriptor, syntax: string): string {
  const label = labelOf(each);
  const isImplicit = label === 'optional' && syntax !== 'proto2' && each.proto3Optional !== true;
  return field(each, `${isImplicit ? '' : `${label} `}${typeText(each)}`);
}

function field({ name = '', number, type, defaultValue, jsonName, options }: FieldDescriptor, before: string): string {
  const all = assignments(options);
  if (defaultValue !== undefined) {
    const literal = type === 'TYPE_STRING' ? valueText(Buffer.from(defaultValue)) : defaultValue;
    all.push(`default = ${type === 'TYPE_BYTES' ? `"${defaultValue}"` : literal}`);
  }
  if (jsonName !== undefined && jsonName !== camelCase(name)) all.push(`json_name = ${JSON.stringify(jsonName)}`);
  return `${before} ${name} = ${number}${inBrackets(all)};`;
}

function typeText(each: FieldDescriptor): string {
  return each.typeName ?? scalarOf(each);
}

function enumeration(type: EnumDescriptor, syntax: string): string[] {
  const values = (type.value ?? []).map(
    (each) => `${each.name} = ${each.number ?? 0}${inBrackets(assignments(each.options))};`,
  );
  return block(`enum ${type.name}`, [...optionLines(type.options), ...reserved(type, 0, syntax), ...values]);
}

function service({ name, method = [], options }: ServiceDescriptor): string[] {
  const stream = (is: boolean | undefined): string => (is === true ? 'stream ' : '');
  const methods = method.flatMap((each) => {
    const head =
      `rpc ${each.name} (${stream(each.clientStreaming)}${each.inputType}) ` +
      `returns (${stream(each.serverStreaming)}${each.outputType})`;
    return each.options?.length ? block(head, optionLines(each.options)) : `${head};`;
  });
  return block(`service ${name}`, [...optionLines(options), ...methods]);
}

function extensions(fields: readonly FieldDescriptor[] = [], syntax: string): string[] {
  return fields.flatMap((each) => block(`extend ${each.extendee}`, [labelled(each, syntax)]));
}

function reserved(
  { reservedRange, reservedName = [] }: DescriptorWithReservations,
  beyond: number,
  syntax: string,
): string[] {
  // Editions write reserved names as identifiers, and proto2 and proto3 as strings.
  const names = reservedName.map((name) => (syntax === 'editions' ? `reserved ${name};` : `reserved "${name}";`));
  return [...ranges('reserved', reservedRange, beyond), ...names];
}

function ranges(keyword: string, all: readonly Range[] = [], beyond: number): string[] {
  return all.map(
    ({ start = 0, end = 0 }) => `${keyword} ${start}${end - beyond > start ? ` to ${end - beyond}` : ''};`,
  );
}

function assignments(options: readonly Option[] = []): string[] {
  return options.map(({ name, value }) => `${name.replace(/^\[(.*)\]$/, '($1)')} = ${valueText(value)}`);
}

function valueText(value: OptionValue): string {
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return `"${escaped(value, isUtf8(value))}"`;
  const byName = new Map<string, string[]>();
  for (const each of value) {
    const text = valueText(each.value);
    if (byName.get(each.name)?.push(text) === undefined) byName.set(each.name, [text]);
  }
  const fields = [...byName].map(([name, all]) => `${name}: ${all.length > 1 ? `[${all.join(', ')}]` : all[0]}`);
  return `{ ${fields.join(', ')} }`;
}

function optionLines(options: readonly Option[] | undefined): string[] {
  return assignments(options).map((each) => `option ${each};`);
}

function inBrackets(all: readonly string[]): string {
  return all.length === 0 ? '' : ` [${all.join(', ')}]`;
}

function block(head: string, lines: readonly string[]): string[] {
  return [`${head} {`, ...lines.map((line) => line && `  ${line}`), '}'];
}
