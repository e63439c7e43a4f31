import type { Settings } from '../../common/config/settings.ts';

/** A broker component that depends on dynamic configs, like Kafka's `Reconfigurable`. */
export interface Reconfigurable {
  /**
   * Validates new settings before they are stored. Rejects with `KafkaError` INVALID_REQUEST if the component cannot
   * use them.
   */
  validateReconfiguration(settings: Settings): Promise<void>;
  /** Called once the new settings have taken effect, and when the TLS files that they name have changed. */
  reconfigure(settings: Settings): void;
}

/** Lets the components that depend on dynamic configs validate new settings, and notifies them of changes. */
export class Reconfigurables {
  readonly #components = new Set<Reconfigurable>();

  /** Subscribes `component` to config changes, and returns a function that unsubscribes it. */
  add(component: Reconfigurable): () => void {
    this.#components.add(component);
    return () => void this.#components.delete(component);
  }

  async validateReconfiguration(settings: Settings): Promise<void> {
    for (const component of this.#components) await component.validateReconfiguration(settings);
  }

  reconfigure(settings: Settings): void {
    for (const component of this.#components) component.reconfigure(settings);
  }
}
