/** The types of `volumes.mjs`, for tests. */
export function persistenceWarning(logDirs: readonly string[], root?: string): string | undefined;
