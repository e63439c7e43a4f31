import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { logLines, type ProcessTree, type Signal } from './process-tree.ts';

const MAX_ERROR_LINES = 8;
const LAST_LINES = 5;

/** One instance of the application. If it consists of several services, they start, fail and restart together. */
export class Application {
  readonly services: readonly ProcessTree[];
  readonly ended: Promise<unknown>;
  readonly startedMs: number;
  /** How long it took to become ready for input. */
  startupMs: number | undefined;

  constructor(services: readonly ProcessTree[], startedMs: number) {
    this.services = services;
    this.startedMs = startedMs;
    this.ended = Promise.all(services.map(({ ended }) => ended));
  }

  /** The exit code or signal of a service that has failed, or 0 once all have finished. */
  get exit(): ProcessTree['exit'] {
    const exits = this.services.map(({ exit }) => exit);
    return exits.find(Boolean) ?? (exits.includes(undefined) ? undefined : 0);
  }

  get log(): string[] {
    return this.services.flatMap(({ log }) => log);
  }

  signal(signal: Signal): void {
    for (const service of this.services) service.signal(signal);
  }

  async kill(graceMs = 0): Promise<void> {
    await Promise.all(this.services.map((service) => service.kill(graceMs)));
  }
}

/** Keeps the first errors that any instance logs, because a restart or a long wait pushes them out of the last lines. */
export class ErrorLog {
  /** The error lines, keyed by their text without numbers, so that a retry loop adds only one entry. */
  readonly #lines = new Map<string, string>();

  add(text: string): void {
    for (const line of logLines(text)) {
      if (this.#lines.size === MAX_ERROR_LINES) return;
      const isError = /error|exception|fail|fatal|panic|refused/i.test(line);
      if (isError) getOrInsert(this.#lines, line.replace(/\d+/g, ''), () => line);
    }
  }

  clear(): void {
    this.#lines.clear();
  }

  followedBy({ log }: Application): string[] {
    const errors = [...this.#lines.values()];
    const last = log.slice(-LAST_LINES);
    if (errors.every((line) => log.includes(line))) return log;
    return [...errors.filter((line) => !last.includes(line)), '…', ...last];
  }
}

export function endOf({ exit }: Pick<ProcessTree, 'exit'>): string {
  return typeof exit === 'string' ? `was ended by ${exit}` : `exited with code ${exit}`;
}
