export type Rest = <Body = unknown>(method: string, path: string, body?: object) => Promise<Body>;

/**
 * Returns a function that calls the REST API at `base`. An unsuccessful response makes it throw an error that has a
 * `status` property.
 */
export function restOf(base: string): Rest {
  return async (method, path, body) => {
    const response = await fetch(`${base}${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(30_000),
    });
    const text = await response.text();
    if (!response.ok) {
      throw Object.assign(new Error(`${method} ${path}: ${response.status} ${text.slice(0, 2000)}`), {
        status: response.status,
      });
    }
    return text === '' ? undefined : JSON.parse(text);
  };
}
