import type { Incompatibility, ParsedSchema, Source } from '../format.ts';
import { parseJson, printJson } from '../json-tree.ts';
import { exactText } from '../scalars.ts';
import { jsonProblems } from './compatibility.ts';
import { SchemaGraph, type Subschema } from './graph.ts';
import { Shapes } from './shapes.ts';
import { compileValidator } from './validator.ts';

export function parseJsonSchema({ text, references }: Source): ParsedSchema {
  const graph = new SchemaGraph();
  for (const each of references) graph.add(each.name, parseJson(each.text));
  const root = graph.add('', parseJson(text));
  graph.link();
  return new JsonSchema(graph, root, printJson(root));
}

class JsonSchema implements ParsedSchema {
  readonly text: string;
  readonly identity: string;
  readonly #graph: SchemaGraph;
  readonly #root: Subschema;
  #validate: ((value: unknown) => void) | undefined;

  constructor(graph: SchemaGraph, root: Subschema, text: string) {
    this.text = text;
    this.identity = text;
    this.#graph = graph;
    this.#root = root;
  }

  normalized() {
    const text = printJson(this.#root, true);
    return { text, identity: text };
  }

  fieldNames(): string[] {
    const properties = this.#root instanceof Map ? this.#root.get('properties') : undefined;
    return properties instanceof Map ? [...properties.keys()] : [];
  }

  problemsReading(writer: ParsedSchema): Incompatibility[] {
    if (!(writer instanceof JsonSchema)) throw new TypeError('the schemas have different formats');
    return jsonProblems(new Shapes(this.#graph).of(this.#root), new Shapes(writer.#graph).of(writer.#root));
  }

  decode(bytes: Buffer): string {
    const text = exactText(bytes);
    JSON.parse(text);
    return text;
  }

  encode(text: string): Buffer {
    this.#validate ??= compileValidator(this.#graph, this.#root);
    this.#validate(JSON.parse(text));
    return Buffer.from(text);
  }
}
