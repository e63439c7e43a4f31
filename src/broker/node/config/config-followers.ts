import type { Settings } from '../../../common/config/settings.ts';

/** A broker component that depends on dynamic configs. */
export interface ConfigFollower {
  /** Called before new settings are written. Rejects with `KafkaError` INVALID_REQUEST if they are unusable. */
  check(settings: Settings): Promise<void>;
  /** Called when the settings are in effect. */
  altered(settings: Settings): void;
}

export class ConfigFollowers {
  readonly #followers = new Set<ConfigFollower>();

  /** Returns a function that removes the follower. */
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
