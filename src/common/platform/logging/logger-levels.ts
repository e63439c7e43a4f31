import type { Logger } from './logger.ts';

/** The log levels, ordered from least to most verbose. */
export const LOG_LEVELS = ['FATAL', 'ERROR', 'WARN', 'INFO', 'DEBUG', 'TRACE'] as const;
export type LogLevelName = (typeof LOG_LEVELS)[number];

export const ROOT_LOGGER = 'root';

/** A logger's cached level. It is updated when levels change. */
interface Threshold {
  rank: number;
  /** The level that has been set for exactly this logger, if any. */
  own: LogLevelName | undefined;
}

const RANK: Readonly<Record<LogLevelName, number>> = { FATAL: 0, ERROR: 1, WARN: 2, INFO: 3, DEBUG: 4, TRACE: 5 };

/**
 * Named loggers whose levels can be changed at runtime. Names are hierarchical and dot-separated. A logger without a
 * level inherits from its nearest ancestor, and ultimately from `root`. The levels match Kafka's `LogLevelConfig`.
 */
export class LoggerLevels {
  readonly #base: Logger;
  readonly #rootLevel: LogLevelName;
  readonly #own = new Map<string, LogLevelName>();
  readonly #thresholds = new Map<string, Threshold>();

  /** @param base the underlying logger, which must not filter messages by level itself */
  constructor(base: Logger, rootLevel: LogLevelName) {
    this.#base = base;
    this.#rootLevel = rootLevel;
    this.#own.set(ROOT_LOGGER, rootLevel);
    this.#thresholds.set(ROOT_LOGGER, { rank: RANK[rootLevel], own: rootLevel });
  }

  /** Returns a logger with the given name, and registers the name if it is new. */
  named(name: string): Logger {
    return leveled(this.#base.child({ logger: name }), this.thresholdOf(name));
  }

  /** A live view of a logger's level, which is cheap enough to read for every request. */
  thresholdOf(name: string): Readonly<Threshold> {
    let threshold = this.#thresholds.get(name);
    if (threshold === undefined) {
      threshold = { rank: RANK[this.#levelOf(name)], own: this.#own.get(name) };
      this.#thresholds.set(name, threshold);
    }
    return threshold;
  }

  /** All registered loggers with their effective levels, sorted by name. */
  levels(): ReadonlyMap<string, LogLevelName> {
    return new Map([...this.#thresholds.keys()].sort().map((name) => [name, this.#levelOf(name)]));
  }

  has(name: string): boolean {
    return this.#thresholds.has(name);
  }

  /** Sets a logger's level. Passing null makes the logger inherit its parent's level; for `root`, null is ignored. */
  setLevel(name: string, level: LogLevelName | null): void {
    if (level !== null) this.#own.set(name, level);
    else if (name !== ROOT_LOGGER) this.#own.delete(name);
    for (const [each, threshold] of this.#thresholds) {
      threshold.rank = RANK[this.#levelOf(each)];
      threshold.own = this.#own.get(each);
    }
  }

  /** Restores the initial levels. */
  reset(): void {
    this.#own.clear();
    this.setLevel(ROOT_LOGGER, this.#rootLevel);
  }

  #levelOf(name: string): LogLevelName {
    for (let above = name; above !== ''; above = above.slice(0, Math.max(0, above.lastIndexOf('.')))) {
      const own = this.#own.get(above);
      if (own !== undefined) return own;
    }
    return this.#own.get(ROOT_LOGGER)!;
  }
}

export function isLogLevel(text: string): text is LogLevelName {
  return Object.hasOwn(RANK, text);
}

function leveled(base: Logger, threshold: Threshold): Logger {
  return {
    debug: (fields, message) => {
      if (threshold.rank >= RANK.DEBUG) base.debug(fields, message);
    },
    info: (fields, message) => {
      if (threshold.rank >= RANK.INFO) base.info(fields, message);
    },
    warn: (fields, message) => {
      if (threshold.rank >= RANK.WARN) base.warn(fields, message);
    },
    error: (fields, message) => {
      if (threshold.rank >= RANK.ERROR) base.error(fields, message);
    },
    child: (fields) => leveled(base.child(fields), threshold),
  };
}
