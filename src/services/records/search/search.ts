/** Finds the matches of a search among messages, and keeps what must be reported about it, for every interface. */
import type { Task } from '../../../common/platform/workers/sandbox.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import { needsPlainSchema, Undecoded } from '../messages/undecoded.ts';
import { batchFilterOf, messageFilterOf } from './filter.ts';
import { operatorHints, ResultHints } from './hints.ts';
import { type MatchResults, matchMessages } from './search-task.ts';
import { type Content, contentOf } from './searched-message.ts';

/** The time budget of one task. Between tasks, other clients' tasks can run and a request can return its response. */
const TASK_MS = 100;
/** The maximum number of key, value and header strings that the event loop copies for one task. */
const TASK_STRINGS = 10_000;

interface SearchOptions {
  /** Runs a task, which a broker must do in its sandbox. `first` is the first message of the input. */
  readonly run: <Input, Output>(task: Task<Input, Output>, input: Input, first?: DecodedMessage) => Promise<Output>;
  /** Whether the messages have passed through the codec. */
  readonly isDecoded: boolean;
  /** Called once for each topic that has binary values without any schema. */
  readonly onBinaryTopic: (topic: string) => void;
}

export class Search {
  /** The messages whose fields could not be searched. */
  readonly undecoded = new Undecoded();
  searched = 0;
  #found = 0;
  readonly #text: string;
  readonly #options: SearchOptions;
  readonly #hints: ResultHints;
  readonly #mayBeIn: (batches: Buffer) => boolean;
  readonly #mayMatch: (content: Content) => boolean;
  readonly #binaryTopics = new Set<string>();

  private constructor(text: string, options: SearchOptions) {
    this.#text = text;
    this.#options = options;
    this.#hints = new ResultHints(text);
    this.#mayBeIn = batchFilterOf(text);
    this.#mayMatch = messageFilterOf(text);
  }

  /** Rejects with INVALID_REQUEST if the search is too large or has an invalid regular expression. */
  static async start(text: string, options: SearchOptions): Promise<Search> {
    const search = new Search(text, options);
    // An empty task validates the search, and starts a sandbox thread before the caller's time limit counts down.
    await search.#match([], 0);
    return search;
  }

  /** The likely mistakes that are known before any message has been examined. */
  get operatorHints(): string[] {
    return operatorHints(this.#text);
  }

  /** Whether uncompressed batches of text must be examined. */
  needsBatches(batches: Buffer): boolean {
    return this.#mayBeIn(batches) || this.#hints.needsBatches(batches);
  }

  /**
   * Passes each match to `take`, until that returns false. Resolves to the number of messages that were examined.
   * @param isOver asked between tasks whether to stop
   */
  async examine(
    messages: readonly DecodedMessage[],
    take: (match: DecodedMessage) => boolean,
    isOver = () => false,
  ): Promise<number> {
    let at = 0;
    do {
      const { matches, tooLarge, seen } = await this.#match(messages, at);
      this.#hints.markSeen(seen);
      for (const [index, isMatch] of matches.entries()) {
        const message = messages[at++]!;
        this.searched++;
        this.undecoded.add(
          message,
          tooLarge.includes(index) ? 'its JSON is too large to parse' : this.#problemOf(message),
        );
        if (!isMatch) continue;

        this.#found++;
        if (!take(message.stored ?? withoutSearchTexts(message))) return at;
      }
    } while (at < messages.length && !isOver());
    return at;
  }

  /** Returns the likely mistakes that the results show. `searched` also counts what `needsBatches` has ruled out. */
  hints(searched = this.searched): string[] {
    return this.#hints.list({ searched: searched - this.undecoded.count, found: this.#found });
  }

  /** Runs one task, for as many messages from index `from` as it can take. */
  #match(messages: readonly DecodedMessage[], from: number): Promise<MatchResults> {
    const candidates: (Content | null)[] = [];
    for (let at = from, strings = 0; at < messages.length && strings < TASK_STRINGS; at++) {
      const content = contentOf(messages[at]!);
      candidates.push(this.#mayMatch(content) || this.#hints.needsMessage(content) ? content : null);
      strings += 2 * (1 + messages[at]!.headers.length);
    }
    const input = { search: this.#text, messages: candidates, unseen: this.#hints.unseen, maxMs: TASK_MS };
    return this.#options.run(matchMessages, input, messages[from]);
  }

  #problemOf(message: DecodedMessage): string | undefined {
    if (message.decodeError !== undefined) return message.decodeError;
    if (!this.#options.isDecoded || !needsPlainSchema(message)) return undefined;

    if (!this.#binaryTopics.has(message.topic)) this.#options.onBinaryTopic(message.topic);
    this.#binaryTopics.add(message.topic);
    return 'the value is binary, and has no schema';
  }
}

/** Drops the texts that only matching needs, because no memory is reserved for them. */
function withoutSearchTexts(examined: DecodedMessage): DecodedMessage {
  if ((examined.keyAsDeclared ?? examined.valueAsDeclared) === undefined) return examined;
  const { keyAsDeclared: _key, valueAsDeclared: _value, ...message } = examined;
  return message;
}
