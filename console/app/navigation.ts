/** Hash-based routing (`#/topics/orders?partition=1`): the server serves a single page, and every view is linkable. */
import { useSyncExternalStore } from 'react';
import { href, type Place, parse, type Query } from './address.ts';

export { href };

export function go(path: readonly string[], query?: Query): void {
  location.hash = href(path, query);
}

/** Updates the current route's query without adding a browser history entry. */
export function adjust(query: Query): void {
  history.replaceState(history.state, '', adjusted(query));
  notifyAll();
}

/** Updates the current route's query and adds a history entry, so that the back button or `leave` undoes it. */
export function enter(query: Query): void {
  history.pushState(adjusted({}), '', adjusted(query));
  notifyAll();
}

/**
 * Goes back in the browser history if the previous entry has the given query. If it does not, for example because the
 * user arrived through a deep link, updates the query of the current entry instead.
 */
export function leave(query: Query): void {
  if (history.state === adjusted(query)) history.back();
  else adjust(query);
}

function adjusted(query: Query): string {
  return href(place().path, { ...Object.fromEntries(place().query), ...query });
}

export function usePlace(): Place {
  return useSyncExternalStore(subscribe, place);
}

const listeners = new Set<() => void>();

/**
 * React renders between two event listeners. With one listener per component, the page that is being left would render
 * the next page's query.
 */
function notifyAll(): void {
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  addEventListener('hashchange', notifyAll);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) removeEventListener('hashchange', notifyAll);
  };
}

let known: { readonly hash: string; readonly place: Place } | undefined;

/** Returns the current route. The result is the same object until the URL changes. */
export function place(): Place {
  const { hash } = location;
  if (known?.hash !== hash) known = { hash, place: parse(hash) };
  return known.place;
}
