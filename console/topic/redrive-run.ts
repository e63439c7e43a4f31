import { someOf } from '../../src/common/text/wording.ts';
import { idOf, type Message } from '../api/messages.ts';
import { planChanged } from '../api/plans.ts';
import { retrying } from '../api/retry.ts';
import { checkSameTopic } from '../api/topics.ts';
import { count, counted } from '../format/numbers.ts';
import { Copier, CopyError, type CopyOptions } from './copier.ts';
import type { RedriveHistory } from './redrive-history.ts';
import type { CountedMatches } from './redrive-plan.ts';

const MAX_LISTED_IDS = 100;

export interface RedriveChoices extends Pick<CopyOptions, 'target' | 'targetId' | 'placement' | 'skipsRejected'> {
  readonly history: RedriveHistory;
  /** The IDs of the matches to leave out, because an earlier redrive has sent them. */
  readonly omitted: ReadonlySet<string>;
}

export interface RedriveReport {
  readonly sentence: string;
  /** Describes the messages that were left out or may have been duplicated. */
  readonly warnings: readonly string[];
}

/** Sends the counted matches to a topic. After a failure or a cancellation, `send` continues where it stopped. */
export class RedriveRun {
  readonly #matches: CountedMatches;
  readonly #copier = new Copier();
  #sending: AbortController | undefined;
  #omitted = 0;

  constructor(matches: CountedMatches) {
    this.#matches = matches;
  }

  get isSending(): boolean {
    return this.#sending !== undefined;
  }

  /** Whether messages may have been written, so that the target and the placement must not change. */
  get hasStarted(): boolean {
    return this.#copier.sent.size + this.#copier.unconfirmed > 0;
  }

  /** The number of messages that are still to be sent if `omitted` of them are left out. */
  remaining(omitted: number): number {
    const { sent, skipped } = this.#copier;
    return Math.max(0, this.#matches.total - omitted - sent.size - skipped.size);
  }

  /** Rejects with an error that tells the user how far the redrive got. */
  async send(choices: RedriveChoices, onStatus: (status: string) => void): Promise<RedriveReport> {
    this.#sending = new AbortController();
    this.#omitted = choices.omitted.size;
    const showProgress = (): void => onStatus(`Sending: ${this.#progress}`);
    const onRetry = ({ message }: Error): void => onStatus(`Sent ${this.#progress}. Retrying: ${message}`);
    const options = { ...choices, signal: this.#sending.signal, onRetry };

    try {
      showProgress();
      await retrying(() => checkSameTopic(this.#matches.topic, this.#matches.topicId), options);
      for (const batch of this.#matches.batches) {
        await this.#copy(JSON.parse(await batch.text()), options);
        showProgress();
      }
    } catch (cause) {
      onStatus(`Sent ${this.#progress}.`);
      throw new Error(this.#stopReport(cause), { cause });
    } finally {
      this.#sending = undefined;
    }

    const sentence = `Sent ${counted(this.#copier.sent.size, 'record')} to ${choices.target}`;
    return { sentence, warnings: [...this.#omissions(), ...this.#duplicates()] };
  }

  /** Stops after the request that is in flight. */
  stop(reason: string): void {
    this.#sending?.abort(new Error(reason));
  }

  async #copy(page: readonly Message[], options: RedriveChoices & CopyOptions): Promise<void> {
    const { history, omitted } = options;
    const { sent } = this.#copier;
    const messages = page.filter((message) => !omitted.has(idOf(message)));
    if (history.isOutdated) throw planChanged(`Another tab has sent records to ${options.target} in the meantime.`);

    // Save before sending too, because the page may be closed at any moment.
    history.save([], messages.length, options.placement);
    try {
      await this.#copier.copy(messages, options);
    } finally {
      history.save(
        messages.filter((message) => sent.has(idOf(message))),
        this.#copier.unconfirmed,
      );
    }
  }

  get #progress(): string {
    return `${count(this.#copier.sent.size)} of ${counted(this.#matches.total - this.#omitted, 'record')}`;
  }

  #stopReport(cause: unknown): string {
    const position =
      cause instanceof CopyError ? `, at partition ${cause.stoppedAt.partition}, offset ${cause.stoppedAt.offset}` : '';
    const reason = cause instanceof Error ? cause.message : String(cause);
    const sentences = [`The redrive stopped after ${this.#progress}${position}.`, reason.replace(/[^.?]$/, '$&.')];

    const { unconfirmed } = this.#copier;
    if (unconfirmed > 0) {
      sentences.push(`Up to ${count(unconfirmed)} more may have been written, which a new redrive would repeat.`);
    }
    return [...sentences, ...this.#duplicates()].join(' ');
  }

  #omissions(): string[] {
    const { skipped } = this.#copier;
    const ids = someOf(skipped, MAX_LISTED_IDS);
    return skipped.size === 0
      ? []
      : [`Skipped ${counted(skipped.size, 'rejected record')} (partition:offset): ${ids}.`];
  }

  #duplicates(): string[] {
    const { size } = this.#copier.possibleDuplicates;
    const reason = 'a request was repeated, and the broker had not received it or had forgotten it';
    return size === 0 ? [] : [`Up to ${counted(size, 'record')} may have been written twice: ${reason}.`];
  }
}
