/** Page routes, which are encoded in the URL fragment. */

export interface Place {
  /** Decoded path segments. */
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

export type Query = Readonly<Record<string, string | number | null | undefined>>;

export function href(path: readonly string[], query: Query = {}): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null && value !== '');
  const search = new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)])).toString();
  return `#/${path.map(encoded).join('/')}${search === '' ? '' : `?${search}`}`;
}

export function parse(hash: string): Place {
  const [path = '', search] = hash.replace(/^#\/?/, '').split('?', 2);
  const segments = path.split('/').filter((segment) => segment !== '');
  return { path: segments.map(decoded), query: new URLSearchParams(search) };
}

/**
 * The placeholder for an empty path segment. It cannot clash with a real name, because `encodeURIComponent` never
 * returns this string.
 */
const EMPTY = '=';

/** Encodes a path segment. Empty segments are supported, because a group name can be empty. */
function encoded(segment: string): string {
  return segment === '' ? EMPTY : encodeURIComponent(segment);
}

/** Tolerates malformed escapes, since the URL may have been typed by hand. */
function decoded(segment: string): string {
  if (segment === EMPTY) return '';
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
