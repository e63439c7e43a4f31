/** Parses `.proto` files with protobufjs, one declaration at a time. */
import protobuf from 'protobufjs';
import { invalidSchema, messageOf } from '../../errors.ts';
import { describe, type FileDescriptor } from './descriptor.ts';
import { type Option, Tokens } from './tokens.ts';

interface Statement {
  /** The statement's text, without comments. */
  readonly text: string;
  readonly line: number;
}

/** Matches the statements that affect how the rest of the file is interpreted. */
const CONTEXT = /^(syntax|edition|package)\b/;
const MAX_CONTEXT_LENGTH = 2000;

export function parseFile(text: string): FileDescriptor {
  const { statements: all, fileOptions, table } = statementsOf(new Tokens(text));
  const context = all.flatMap((each) => (CONTEXT.test(each.text) ? each.text.replace(/\s+/g, ' ') : [])).join('');
  if (context.length > MAX_CONTEXT_LENGTH) {
    throw invalidSchema('the syntax and package declarations are too long');
  }

  const parse = (statement: Statement) => parseStatement(context, statement);
  const dependency: string[] = [];
  const publicDependency: number[] = [];
  const weakDependency: number[] = [];
  const head = parse({ text: '', line: 1 });
  const { messageType, enumType, service, extension } = describe([]);

  for (const statement of all.filter((each) => !CONTEXT.test(each.text))) {
    const { space, imports, weakImports } = parse(statement);
    if (/^import\s+public\b/.test(statement.text)) publicDependency.push(dependency.length);
    if (weakImports !== undefined) weakDependency.push(dependency.length);
    dependency.push(...(imports ?? []), ...(weakImports ?? []));

    const described = describe(space.nestedArray, table);
    messageType.push(...described.messageType);
    enumType.push(...described.enumType);
    service.push(...described.service);
    extension.push(...described.extension);
  }

  const [, keyword, version] = /\b(syntax|edition) ?= ?["'](\w+)/.exec(context) ?? [];
  return {
    package: head.package,
    syntax: keyword === 'edition' ? 'editions' : (version ?? 'proto2'),
    edition: keyword === 'edition' ? `EDITION_${version}` : undefined,
    dependency,
    publicDependency,
    weakDependency,
    options: fileOptions.flat(),
    messageType,
    enumType,
    service,
    extension,
  };
}

function parseStatement(context: string, { text, line }: Statement) {
  try {
    const parsed = protobuf.parse(context + text, new protobuf.Root(), { keepCase: true });
    return { ...parsed, space: parsed.package === undefined ? parsed.root : parsed.root.define(parsed.package) };
  } catch (cause) {
    const why = messageOf(cause).replace(/line (\d+)/, (_all, inner) => `line ${line + Number(inner) - 1}`);
    throw invalidSchema(why, cause);
  }
}

/** A pseudo-token that stands in for all the tokens of one option. */
const AN_OPTION = 'an option';

/** Splits a file into its top-level statements, and replaces the options in them with placeholders. */
function statementsOf(tokens: Tokens) {
  const statements: Statement[] = [];
  const fileOptions: Option[][] = [];
  const table: Option[][] = [];
  // Advance to the first token.
  tokens.take();
  tokens.flush();
  while (tokens.next !== '') {
    const { line, next: first } = tokens;
    const text = statementText(tokens, first === 'option' ? fileOptions : table);
    if (first !== ';') statements.push({ text, line });
  }
  return { statements, fileOptions, table };
}

function statementText(tokens: Tokens, table: Option[][]): string {
  const first = tokens.next;
  let depth = 0;
  let previous = ';';
  let text = '';
  do {
    const token = tokens.take();
    text += tokens.flush();
    const isStatement = token === 'option' && ';{}'.includes(previous);
    if (isStatement || token === '[' || (token === ',' && previous === AN_OPTION)) {
      text += readOption(tokens, table, isStatement ? '; option ' : ', ', first === 'option');
      previous = AN_OPTION;
    } else previous = token;
    depth += Number(token === '{') - Number(token === '}');
  } while (tokens.next !== '' && (depth > 0 || !';}'.includes(previous)));
  return text;
}

/**
 * Adds an option to a table and returns the text to pass to protobufjs. Standard options such as `allow_alias` are passed
 * through, because protobufjs needs them.
 */
function readOption(tokens: Tokens, table: Option[][], separator: string, isOfFile: boolean): string {
  const first = tokens.next;
  const placeholder = `(_${table.length}) = 0`;
  table.push(tokens.option());
  const text = tokens.flush();
  if (first === '(') return placeholder + text.replace(/[^\n]+/g, '');
  return isOfFile ? text : placeholder + separator + text;
}
