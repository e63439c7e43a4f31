/**
 * Reads declared state from a file, an object or `KAFKA_CREATE_TOPICS`, and provides source locations for error
 * messages.
 */
import { dirname } from 'node:path';
import { InitError } from '../../common/config/config-error.ts';
import { rawNumber } from '../../common/json/exact-integers.ts';
import { readTextFile } from '../../common/platform/files/read-text-file.ts';
import { looseNumber } from '../schema-registry/formats/json-tree.ts';

/** Property names and list indexes, as in `['topics', 0, 'name']`. */
export type Path = readonly (string | number)[];

export interface Source {
  /** The parsed content, before validation. */
  readonly content: unknown;
  /** The base directory of relative paths in the content. */
  readonly directory: string;
  /** Where a value was declared, such as `init.yaml:3:5`. */
  locate(path: Path): string;
}

export function objectSource(content: unknown): Source {
  return { content, directory: '.', locate: () => 'init' };
}

/** Reads a YAML or JSON file. JSON needs no separate parser, because it is a subset of YAML. */
export async function fileSource(file: string): Promise<Source> {
  const saved = await readTextFile(file).catch((cause: Error) => {
    throw new InitError(`cannot read the init file ${file}: ${cause.message}`, { cause });
  });
  // YAML allows a lone CR as a line break, but the parser does not.
  const text = saved.replace(/\r(?!\n)/g, '\n');

  const { isMap, isNode, isPair, isScalar, LineCounter, parseDocument, visit } = await import('yaml');
  const lineCounter = new LineCounter();
  const at = (offset = 0): string => {
    const { line, col } = lineCounter.linePos(offset);
    return `${file}:${line}:${col}`;
  };

  // Disable `prettyErrors`, which would quote the surrounding lines in error messages and could reveal passwords.
  const document = parseDocument(text, { lineCounter, prettyErrors: false, merge: true });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem?.code === 'MULTIPLE_DOCS') {
    const fix = 'Remove this "---", and merge the lists under each key, such as topics';
    throw new InitError(`${at(problem.pos[0])}: an init file must be a single YAML document. ${fix}`);
  }
  if (problem !== undefined) throw new InitError(`${at(problem.pos[0])}: ${withoutSource(problem.message)}`);

  if (
    text.trim() !== '' &&
    (document.contents === null || (isScalar(document.contents) && document.contents.value === null))
  ) {
    throw new InitError(
      `${at()}: the file declares nothing. Add a key such as topics, or write {} if that is intended`,
    );
  }

  visit(document, {
    Scalar(role, scalar, ancestors) {
      const { value, source = '', range } = scalar;
      if (typeof value !== 'number' || (source === String(value) && Number.isSafeInteger(value))) return;

      const names = ancestors.flatMap((each) => (isPair(each) && isScalar(each.key) ? [each.key.value] : []));
      const isRecordData = role !== 'key' && names.includes('records') && names.includes('json');
      const exact = isRecordData ? jsonNumber(source, value) : undefined;
      if (exact !== undefined) {
        // An alias can use the number elsewhere, so it stays a number if that changes nothing.
        if (exact !== String(value)) scalar.value = rawNumber(exact);
      } else if (isRecordData && !Number.isFinite(value)) {
        throw new InitError(`${at(range?.[0])}: JSON has no such number; for a float or double, write "${value}"`);
      } else if (!(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
        throw new InitError(`${at(range?.[0])}: this number would lose precision; write it as quoted text`);
      }
    },
  });

  const offsetOf = (path: Path): number | undefined => {
    if (path.length === 0) return document.contents?.range[0];
    const parent = document.getIn(path.slice(0, -1), true);
    const isWanted = (key: unknown): boolean => isScalar(key) && String(key.value) === path.at(-1);
    const node = isMap(parent) ? parent.items.find(({ key }) => isWanted(key))?.key : document.getIn(path, true);
    return isNode(node) ? node.range?.[0] : offsetOf(path.slice(0, -1));
  };

  try {
    return { content: document.toJS() ?? {}, directory: dirname(file), locate: (path) => at(offsetOf(path)) };
  } catch (cause) {
    // Conversion fails if a YAML alias refers to an unknown anchor or expands to too many nodes.
    throw new InitError(`${file}: ${withoutSource(cause instanceof Error ? cause.message : String(cause))}`);
  }
}

/** Returns a YAML number as JSON with all its digits, or undefined if it is not decimal, like `0xff` and `.inf`. */
function jsonNumber(source: string, value: number): string | undefined {
  // YAML 1.1 allows underscores, and reads 017 as octal.
  const text = looseNumber(source.replaceAll('_', ''))?.text;
  return Number(text) === value ? text : undefined;
}

/**
 * Removes the source text that the YAML parser quotes after a colon in its error messages, because that text may be a
 * password that starts with `!`, `*` or `|`.
 */
function withoutSource(message: string): string {
  return message.replace(/(?<! ): .*/s, '; if the value is text, put it in quotes');
}

/**
 * Parses `KAFKA_CREATE_TOPICS` the way the wurstmeister/kafka Docker image does. That image uses
 * `KAFKA_CREATE_TOPICS_SEPARATOR` as the shell's `IFS`, so each character of that variable acts as a separator.
 */
export function environmentSource(env: NodeJS.ProcessEnv): Source {
  const separators = [...(env.KAFKA_CREATE_TOPICS_SEPARATOR?.replace(/\r$/, '') || ',')];
  const entries = separators
    .reduce((parts, separator) => parts.flatMap((part) => part.split(separator)), [env.KAFKA_CREATE_TOPICS ?? ''])
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
  const topics = entries.map((entry) => {
    const [, name, partitions, replicas, policy] = /^([^:]+)(?::(\d*)(?::(\d*)(?::([^:]*))?)?)?$/.exec(entry) ?? [];
    if (name === undefined) {
      const syntax = 'name:partitions:replicas[:cleanup.policy], as in orders:3:1,prices:1:1:compact';
      throw new InitError(`KAFKA_CREATE_TOPICS: "${entry}" is invalid. Use ${syntax}.`);
    }
    return {
      name,
      ...(partitions && { partitions: Number(partitions) }),
      ...(replicas && { replicationFactor: Number(replicas) }),
      ...(policy && { configs: { 'cleanup.policy': policy } }),
    };
  });
  return { content: { topics }, directory: '.', locate: ([, at]) => `KAFKA_CREATE_TOPICS "${entries[Number(at)]}"` };
}

/** Formats a location for an error message, such as `init.yaml:3:5: topics[0].name`. */
export function placeIn(source: Source, path: Path): string {
  const names = path.map((name, at) => (typeof name === 'number' ? `[${name}]` : at === 0 ? name : `.${name}`));
  return `${source.locate(path)}: ${names.join('')}`;
}
