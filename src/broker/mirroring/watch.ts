import type { RunningParts } from '../../common/async/running-parts.ts';
import { isMirrorKey } from '../../common/config/mirror-keys.ts';
import type { Reconfigurables } from '../config/reconfigurable.ts';
import type { Mirrors } from './mirrors.ts';
import type { MirrorPorts } from './ports.ts';

/**
 * Loads the mirroring code only when the first mirror is created, so that clusters without mirrors pay no cost for it.
 */
export class MirrorWatch {
  readonly #ports: MirrorPorts;
  readonly #stopping = new AbortController();
  #isLoaded = false;
  #mirrors: Mirrors | undefined;

  constructor(ports: MirrorPorts) {
    this.#ports = ports;
    ports.reports.provide('mirrors', () => this.#mirrors?.report() ?? []);
  }

  /** The running mirrors. Undefined until the first mirror is created in the cluster. */
  get mirrors(): Mirrors | undefined {
    return this.#mirrors;
  }

  /** Starts watching for mirrors. Call this once the broker is serving requests. */
  start(configs: Reconfigurables, running: RunningParts): void {
    running.add('mirrors', () => this.#stopping.abort());
    configs.add({ validateReconfiguration: async () => {}, reconfigure: () => void this.#load() });
    void this.#load();
  }

  async #load(): Promise<void> {
    const { view, loggers } = this.#ports;
    if (this.#isLoaded || ![...view.alteredKeys()].some(isMirrorKey)) return;
    this.#isLoaded = true;
    try {
      const { Mirrors } = await import('./mirrors.ts');
      if (!this.#stopping.signal.aborted) this.#mirrors = new Mirrors(this.#ports, this.#stopping.signal);
    } catch (err) {
      loggers.named('samsa.replication').error({ err }, 'failed to start the mirrors');
    }
  }
}
