import type { Settings } from '../../common/config/settings.ts';

/** A broker component that depends on dynamic configs. */
export interface ConfigFollower {
  /**
   * Validates new settings before they are stored. Rejects with `KafkaError` INVALID_REQUEST if the component cannot
   * use them.
   */
  check(settings: Settings): Promise<void>;
  /** Called once the new settings have taken effect, and when the TLS files that they name have changed. */
  altered(settings: Settings): void;
}

/** Lets the components that depend on dynamic configs validate new settings, and notifies them of changes. */
export class ConfigFollowers {
  readonly #followers = new Set<ConfigFollower>();

  /** Subscribes `follower` to config changes, and returns a function that unsubscribes it. */
  add(follower: ConfigFollower): () => void {
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  async check(settings: Settings): Promise<void> {
    for (const follower of this.#followers) await follower.check(settings);
  }

  altered(settings: Settings): void {
    for (const follower of this.#followers) follower.altered(settings);
  }
}
