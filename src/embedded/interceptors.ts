import type { Interceptor } from '../broker/dispatch/dispatcher.ts';

/** Combines interceptors into one that runs them in sequence. Each may hold the request. */
export function inOrder([first, ...others]: readonly { readonly intercept: Interceptor }[]): Interceptor {
  if (first === undefined) return () => undefined;
  const next = inOrder(others);
  return (intercepted) => first.intercept(intercepted)?.then(() => next(intercepted)) ?? next(intercepted);
}
