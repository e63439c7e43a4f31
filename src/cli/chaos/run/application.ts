/** One instance of the application. If it consists of several services, they start, fail and restart together. */
import type { ProcessTree, Signal } from './process-tree.ts';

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

export function endOf({ exit }: Pick<ProcessTree, 'exit'>): string {
  return typeof exit === 'string' ? `was ended by ${exit}` : `exited with code ${exit}`;
}
