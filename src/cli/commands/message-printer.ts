/** Decodes, filters and prints the messages of `samsa consume`, and reports those that it could not decode. */
import type { ConsumedMessage } from '../../client/messages.ts';
import { TaskCache } from '../../common/platform/workers/task-cache.ts';
import { count } from '../../common/text/wording.ts';
import { type RecordCodec, UnreadableSchemas } from '../../services/records/codec.ts';
import { type ExportFormat, toExportedLines } from '../../services/records/messages/messages.ts';
import { nameOf, Undecoded } from '../../services/records/messages/undecoded.ts';
import { plainSchemaHint } from '../../services/records/search/plain-schema-hint.ts';
import type { Search } from '../../services/records/search/search.ts';
import type { DecodedMessage } from '../../services/schema-registry/wire.ts';
import { messageFormat } from './message-format.ts';
import { decoderOf, type SchemaFlags } from './schemas.ts';
import type { Session } from './session.ts';

export interface PrintFlags extends SchemaFlags {
  readonly count?: number;
  readonly format?: string;
  readonly nullKeys?: boolean;
  readonly values?: ExportFormat;
  /**
   * Whether to decode keys and values that were encoded with a schema. Defaults to true, except with `--json`, so that
   * piping the JSON output to `samsa produce` reproduces the original bytes. A search decodes them even then.
   */
  readonly decode?: boolean;
  readonly search?: string;
}

const DEFAULT_FORMAT = '%s\\n';

export class MessagePrinter {
  printed = 0;
  /** How many more messages may be printed. It is 0 once standard output has been closed. */
  #left: number;
  /** A command that has no end cannot keep its report until then. */
  #reportsFirst: boolean;
  readonly #session: Session;
  readonly #codec: RecordCodec | undefined;
  readonly #search: Search | undefined;
  readonly #undecoded: Undecoded;
  readonly #printsDecoded: boolean;
  readonly #format: (messages: readonly DecodedMessage[]) => Buffer;

  private constructor(
    session: Session,
    flags: PrintFlags,
    codec: RecordCodec,
    search: Search | undefined,
    isEndless: boolean,
  ) {
    const { isJson } = session.output;
    const { values = 'text' } = flags;
    this.#left = flags.count ?? Number.POSITIVE_INFINITY;
    this.#reportsFirst = isEndless;
    this.#session = session;
    this.#search = search;
    this.#undecoded = search?.undecoded ?? new Undecoded();
    this.#printsDecoded = flags.decode ?? (!isJson || values === 'decoded');
    this.#codec = this.#printsDecoded || (search !== undefined && flags.decode !== false) ? codec : undefined;
    this.#format = isJson
      ? (all) => toExportedLines(all, values)
      : messageFormat(flags.format ?? DEFAULT_FORMAT, flags);
  }

  /** Rejects if a schema that the flags name does not exist, or the search is invalid. */
  static async open(session: Session, topics: readonly string[], flags: PrintFlags, isEndless: boolean) {
    const codec = await decoderOf(session.cluster, topics, flags);
    const search = flags.search === undefined ? undefined : await startSearch(session, flags.search, flags);
    return new MessagePrinter(session, flags, codec, search, isEndless);
  }

  get isDone(): boolean {
    return this.#left <= 0;
  }

  /** If the schemas cannot be read, it rejects before it has printed any of the messages. */
  async print(messages: readonly ConsumedMessage[]): Promise<void> {
    if (this.isDone || messages.length === 0) return;
    const isSearch = this.#search !== undefined;
    const wanted = isSearch ? messages : messages.slice(0, this.#left);
    try {
      for await (const batch of this.#codec?.decode(wanted, { isSearch, keepsStored: !this.#printsDecoded }) ?? [
        wanted,
      ]) {
        await this.#write(await this.#select(batch));
        if (this.isDone) return;
      }
    } catch (failure) {
      if (failure instanceof UnreadableSchemas) failure.message += '. To print the stored bytes, add --no-decode';
      throw failure;
    }
  }

  /** Prints the hints about a search's results, and a warning if any messages could not be decoded. */
  report(): void {
    for (const hint of this.#search?.hints() ?? []) warn(this.#session, hint);
    const { count: total, first } = this.#undecoded;
    if (first === undefined) return;

    const effect =
      this.#search === undefined ? 'the output has their stored bytes' : 'the search results may be incomplete';
    const summary = `${count(total, 'record')} could not be decoded, so ${effect}`;
    warn(this.#session, `${summary}. The first is at ${nameOf(first)}: ${first.detail}`);
  }

  async #select(messages: readonly DecodedMessage[]): Promise<readonly DecodedMessage[]> {
    if (this.#search === undefined) {
      for (const message of messages) this.#undecoded.add(message, message.decodeError);
      return messages;
    }
    const matches: DecodedMessage[] = [];
    await this.#search.examine(messages, (match) => matches.push(match) < this.#left);
    return matches;
  }

  async #write(messages: readonly DecodedMessage[]): Promise<void> {
    const { first } = this.#undecoded;
    if (this.#reportsFirst && first !== undefined) {
      this.#reportsFirst = false;
      warn(this.#session, `${nameOf(first)} could not be decoded: ${first.detail}`);
    }

    const isRead = messages.length === 0 || (await this.#session.output.raw(this.#format(messages)));
    if (isRead) this.printed += messages.length;
    this.#left = isRead ? this.#left - messages.length : 0;
  }
}

async function startSearch(session: Session, text: string, { decode = true }: PrintFlags): Promise<Search> {
  const { Search } = await import('../../services/records/search/search.ts');
  const search = await Search.start(text, {
    isDecoded: decode,
    onBinaryTopic: (topic) => warn(session, `${plainSchemaHint(topic)}, or for one command with --plain-schema FILE`),
    // The search is the user's own, so it needs no sandbox.
    run: async (task, input) => task.run(input, new TaskCache()),
  });
  for (const hint of search.operatorHints) warn(session, hint);
  return search;
}

function warn({ stderr }: Session, sentence: string): void {
  stderr.write(`samsa: ${sentence}\n`);
}
