import { Mutex } from '../../../common/async/mutex.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { formatChecked, parseChecked } from './checked-json.ts';
import { LOG_INVENTORY } from './file-names.ts';

/** A log's directory name, such as `orders-0`, and its topic ID. */
type Entry = readonly [name: string, topicId: string];

/** The names of the logs that flush before they acknowledge; `all` includes those that are not listed yet. */
export type DurableLogs = 'all' | readonly string[];

/**
 * The `.samsa-logs` file lists the logs that a log directory holds, by topic ID (ADR 0120). Writing it flushes the log
 * directory, so a listed log cannot vanish in a power failure. If one is missing, it was lost. The file also says which
 * logs are durable, because the next startup may have other settings, and which may have replaced a lost log.
 */
export class LogInventory {
  readonly #fs: FileSystem;
  readonly #path: string;
  readonly #writes = new Mutex();
  #topicIds = new Map<string, string>();
  #durable: DurableLogs = [];
  #replacements = new Set<string>();
  #isDirty = true;

  constructor(fs: FileSystem, logDir: string) {
    this.#fs = fs;
    this.#path = `${logDir}/${LOG_INVENTORY}`;
  }

  /** Reads the file. Returns false if it is missing or corrupt. */
  load(): boolean {
    const found = parseChecked<{ logs: Entry[]; durable?: DurableLogs; replacements?: string[] }>(
      String(this.#fs.startup.readFile(this.#path) ?? ''),
    );
    this.#topicIds = new Map(found?.logs);
    this.#durable = found?.durable ?? [];
    this.#replacements = new Set(found?.replacements);
    this.#isDirty = found === undefined;
    return found !== undefined;
  }

  get entries(): Entry[] {
    return [...this.#topicIds];
  }

  topicIdOf(name: string): string | undefined {
    return this.#topicIds.get(name);
  }

  has(name: string, topicId: string): boolean {
    return this.#topicIds.get(name) === topicId;
  }

  isDurable(name: string): boolean {
    return this.#durable === 'all' || this.#durable.includes(name);
  }

  /** Stores which logs are durable, once `save` is called. Returns whether that has changed. */
  setDurable(durable: DurableLogs): boolean {
    const isChanged = JSON.stringify(durable) !== JSON.stringify(this.#durable);
    this.#durable = durable;
    this.#isDirty ||= isChanged;
    return isChanged;
  }

  isReplacement(name: string): boolean {
    return this.#replacements.has(name);
  }

  /** Call this before creating a log that may take the place of a lost one. */
  saveReplacement(name: string): Promise<void> {
    this.#replacements.add(name);
    this.#isDirty = true;
    return this.save();
  }

  /** Lists a log, once `save` is called. */
  add(name: string, topicId: string): void {
    this.#isDirty ||= !this.has(name, topicId);
    this.#topicIds.set(name, topicId);
  }

  /** Stops listing a log, once `save` is called. Returns whether it was listed. */
  delete(name: string): boolean {
    const wasListed = this.#topicIds.delete(name);
    const wasReplacement = this.#replacements.delete(name);
    this.#isDirty ||= wasListed || wasReplacement;
    return wasListed;
  }

  save(): Promise<void> {
    return this.#writes.run(async () => {
      if (!this.#isDirty) return;
      this.#isDirty = false;
      const content = { logs: this.entries, durable: this.#durable, replacements: [...this.#replacements] };
      await this.#fs.replaceFile(this.#path, formatChecked(content));
    });
  }
}
