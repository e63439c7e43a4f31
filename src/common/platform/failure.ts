/**
 * The code of an error from Node, such as `ENOENT` or `EADDRINUSE`. Does not use `instanceof Error`, because in jest's
 * sandboxes Node's errors belong to another realm.
 */
export function codeOf(failure: unknown): string | undefined {
  if (typeof failure !== 'object' || failure === null || !('code' in failure)) return undefined;
  return typeof failure.code === 'string' ? failure.code : undefined;
}

/** Returns undefined if `read` throws, as it may for something that the platform lacks or denies access to. */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
