/** Returns a file's extension in lower case, such as `.csv`, or the empty string. It also runs in a browser. */
export function extensionOf(path: string): string {
  return /(?<=[^/\\])\.[^./\\]*$/.exec(path)?.[0].toLowerCase() ?? '';
}
