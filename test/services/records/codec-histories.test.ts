/**
 * A write with default choices can be read by whatever reads the topic's other records, in any history of registering,
 * saving, writing and re-creating. The reference is protobufjs, JSON.stringify, and Avro's specification.
 */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { expect, test } from 'vitest';
import { getOrInsert } from '../../../src/common/collections/get-or-insert.ts';
import { cli } from '../../cli/commands/support.ts';
import { avro, proto, sharedRegistry } from '../schema-registry/support.ts';

const { broker, ask } = await sharedRegistry();
const succeeds = async (command: string, stdin = '') =>
  (await cli(broker.port, command.split(' '), { stdin })).code === 0;

type Type = 'avro' | 'protobuf';
type Layout = 'text' | `${Type} with an ID` | `plain ${Type}` | 'protobuf with a length';
type Row = readonly [id: string, note: string, item: string];

/** With a length prefix, the third row is also a valid message without one. */
const ROWS: readonly Row[] = ['tea', 'milk', 'bread', 'coffee'].map((item, at) => [`ORD-1000${at}`, '', item]);

/** Each life of a topic has other field names, with the same bytes. */
const fieldsOf = (life: number) => ['id', 'note', 'item'].map((name) => `${name}${life}`);
const objectOf = (row: Row, life: number) => Object.fromEntries(fieldsOf(life).map((name, at) => [name, row[at]]));

function schemaOf(type: Type, life: number) {
  const fields = fieldsOf(life).map((name, at) => `string ${name} = ${at + 1};`);
  return type === 'avro' ? avro(fieldsOf(life)) : proto(`message Order { ${fields.join(' ')} }`);
}

const typeOf = (layout: Layout): Type => (layout.includes('avro') ? 'avro' : 'protobuf');

/** The only bytes that the reference decoder of a layout reads as the row, apart from the schema ID. */
function encode(layout: Layout, row: Row, life: number, id = 0): Buffer {
  if (layout === 'text') return Buffer.from(JSON.stringify(objectOf(row, life)));

  const writer = protobuf.Writer.create();
  for (const [at, text] of row.entries()) {
    if (typeOf(layout) === 'avro') writer.sint64(text.length).raw(Buffer.from(text));
    else if (text !== '') writer.uint32(((at + 1) << 3) | 2).string(text);
  }
  const data = writer.finish();
  if (layout === 'protobuf with a length') return Buffer.from([data.length, ...data]);
  if (layout.startsWith('plain')) return Buffer.from(data);
  // After a schema ID, the byte 0 selects the first message type.
  return Buffer.from([0, 0, 0, id >> 8, id & 0xff, ...(layout === 'protobuf with an ID' ? [0] : []), ...data]);
}

const WRITERS = {
  http: async (topic: string, value: object) =>
    (await ask('POST /produce', { topic, value: { json: value }, valueSchema: { auto: true } })).status === 200,
  cli: (topic: string, value: object) => succeeds(`produce ${topic} --schema ${topic}-value`, JSON.stringify(value)),
  embedded: (topic: string, value: object) =>
    broker.produce(topic, { value }, { valueSchema: {} }).then(Boolean, () => false),
};

const SAVERS = {
  http: async (topic: string, subject: string) =>
    (await ask(`PUT /config/${topic}-value`, { plainSchema: { subject } })).status === 200,
  cli: (topic: string, subject: string) => succeeds(`schema use ${topic} ${subject}`),
};

const DELETERS = {
  http: (topic: string) => fetch(`${broker.httpUrl}/topics/${topic}`, { method: 'DELETE' }),
  cli: (topic: string) => succeeds(`topic delete ${topic} --yes`),
  embedded: (topic: string) => broker.deleteTopic(topic),
};

/** The responses to the registrations that all histories share. */
type Subjects = Map<string, ReturnType<typeof ask>>;

/** Runs the steps of one history on a topic, beside a model of its current life. */
class History {
  readonly violations = new Set<string>();
  readonly #topic: string;
  readonly #subjects: Subjects;
  #life = 0;
  /** The layout of the first record, which the topic's applications then keep to. */
  #layout: Layout | undefined;
  #rows: Row[] = [];
  #saved: Type | undefined;
  #registered: { readonly type: Type; readonly life: number } | undefined;

  constructor(topic: string, subjects: Subjects) {
    this.#subjects = subjects;
    this.#topic = topic;
  }

  async register(type: Type): Promise<void> {
    // Without its earlier versions, the subject accepts any schema as its latest.
    if (this.#registered !== undefined) await ask(`DELETE /subjects/${this.#topic}-value`);
    await ask(`POST /subjects/${this.#topic}-value/versions`, schemaOf(type, this.#life));
    this.#registered = { type, life: this.#life };
  }

  async save(type: Type, via: keyof typeof SAVERS): Promise<void> {
    const { subject } = await this.#shared(type);
    const layout = this.#layout;
    const fits = layout === undefined || isPlain(layout, type);
    const isAccepted = await SAVERS[via](this.#topic, subject);
    if (isAccepted !== fits) this.violations.add(`saving ${type} for ${layout} is ${fits ? 'refused' : 'accepted'}`);
    if (isAccepted) this.#saved = type;
  }

  async writeAsApplication(given: Layout): Promise<void> {
    this.#layout ??= given;
    const layout = this.#layout;
    const { id } = await this.#shared(typeOf(layout));
    await broker.produce(
      this.#topic,
      ROWS.map((row) => ({ value: encode(layout, row, this.#life, id) })),
    );
    this.#rows.push(...ROWS);
  }

  async writeByDefault(via: keyof typeof WRITERS, row: Row): Promise<void> {
    const bySettings = this.#layoutBySettings();
    const layout = this.#layout ?? bySettings;
    if (!(await WRITERS[via](this.#topic, objectOf(row, this.#life)))) {
      const hasSchema = this.#saved !== undefined || this.#registered?.life === this.#life;
      const isPossible = layout === bySettings && (hasSchema || (layout === 'text' && via === 'http'));
      if (isPossible) this.violations.add(`a default write to ${layout} is refused`);
      return;
    }

    const value = (await broker.records(this.#topic)).at(-1)!.value!;
    if (!value.equals(encode(layout, row, this.#life, value.readUInt16BE(3)))) {
      this.violations.add(
        `a default write to ${this.#layout ?? 'an empty topic'} is not ${layout}, with settings for ${bySettings}`,
      );
    }
    this.#layout = layout;
    this.#rows.push(row);
  }

  async recreate(via: keyof typeof DELETERS): Promise<void> {
    await DELETERS[via](this.#topic);
    await broker.createTopic(this.#topic);
    this.#life++;
    this.#layout = undefined;
    this.#saved = undefined;
    this.#rows = [];
  }

  /** A record is shown with its own fields, or not decoded at all. */
  async checkReading(): Promise<void> {
    const layout = this.#layout;
    if (layout === undefined || (this.#saved !== undefined && !isPlain(layout, this.#saved))) return;

    const isKnown = layout.endsWith('ID') || this.#saved !== undefined;
    for (const [at, { value, valueSchema }] of (await broker.records(this.#topic, { decode: true })).entries()) {
      const isRight = isKnown ? isDeepStrictEqual(value, objectOf(this.#rows[at]!, this.#life)) : !valueSchema;
      const schema = isKnown ? 'its schema' : 'that of a deleted topic';
      if (!isRight) this.violations.add(`${layout} is misread with ${schema}`);
    }
  }

  #layoutBySettings(): Layout {
    if (this.#saved === 'protobuf' && this.#layout === 'protobuf with a length') return this.#layout;
    if (this.#saved !== undefined) return `plain ${this.#saved}`;
    return this.#registered === undefined ? 'text' : `${this.#registered.type} with an ID`;
  }

  /** Registers the schema of this life under a subject that is not the topic's. */
  async #shared(type: Type): Promise<{ subject: string; id: number }> {
    const subject = `${type}${this.#life}`;
    const register = () => ask(`POST /subjects/${subject}/versions`, schemaOf(type, this.#life));
    return { subject, id: (await getOrInsert(this.#subjects, subject, register)).body.id };
  }
}

function isPlain(layout: Layout, type: Type): boolean {
  return layout !== 'text' && !layout.endsWith('ID') && typeOf(layout) === type;
}

/** A command starts a worker thread, so it is chosen less often than the other interfaces. */
function keysOf<T extends object>(all: T) {
  const names = Object.keys(all) as (keyof T)[];
  return fc.oneof(...names.map((name) => ({ arbitrary: fc.constant(name), weight: name === 'cli' ? 1 : 15 })));
}

/** Most steps of a history have one schema type, because mistakes within a type are the hardest to notice. */
function stepsWith(usual: Type): fc.Arbitrary<(history: History) => Promise<void>> {
  const types = fc.oneof({ arbitrary: fc.constant(usual), weight: 5 }, fc.constantFrom<Type>('avro', 'protobuf'));
  const layouts = types.chain((type) =>
    fc.constantFrom<Layout>(`${type} with an ID`, `plain ${type}`, type === 'avro' ? 'text' : 'protobuf with a length'),
  );
  const saves = fc.tuple(types, keysOf(SAVERS));
  const writes = fc.tuple(keysOf(WRITERS), fc.constantFrom(...ROWS));

  return fc.oneof(
    { weight: 2, arbitrary: types.map((type) => (history: History) => history.register(type)) },
    { weight: 2, arbitrary: saves.map((args) => (history: History) => history.save(...args)) },
    { weight: 3, arbitrary: layouts.map((layout) => (history: History) => history.writeAsApplication(layout)) },
    { weight: 3, arbitrary: writes.map((args) => (history: History) => history.writeByDefault(...args)) },
    keysOf(DELETERS).map((via) => (history: History) => history.recreate(via)),
  );
}

const oneHistory = fc
  .constantFrom<Type>('avro', 'protobuf', 'protobuf')
  .chain((usual) => fc.array(stepsWith(usual), { minLength: 10, maxLength: 10 }));

test('a default write is in the format of the records, and a plain schema belongs to one life of its topic', async () => {
  const histories = fc.array(oneHistory, { minLength: 40, maxLength: 40 });
  const property = fc.asyncProperty(histories, async (all) => {
    const violations = new Set<string>();
    const subjects: Subjects = new Map();
    for (const [at, given] of all.entries()) {
      const history = new History(`t${at}`, subjects);
      await broker.createTopic(`t${at}`);
      for (const step of given) {
        await step(history);
        // After a violation, the model no longer describes the topic.
        if (history.violations.size === 0) await history.checkReading();
        if (history.violations.size > 0) break;
      }
      for (const each of history.violations) violations.add(each);
    }
    expect([...violations].sort()).toEqual([]);
  });
  // One run reports every kind of violation that its histories have.
  await fc.assert(property, { numRuns: 1, endOnFailure: true });
});
