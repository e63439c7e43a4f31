/** A hook that loads data from the broker. */
import { useCallback, useLayoutEffect, useRef, useState } from 'react';
import { ApiError } from '../api/request.ts';

export interface LoadState<Data> {
  /**
   * The most recently loaded data. It stays available while a reload is in progress, and if a reload fails, unless the
   * object no longer exists.
   */
  readonly data: Data | undefined;
  readonly failure: Error | undefined;
  readonly reload: () => void;
}

interface LoadOptions {
  /**
   * Whether to show the result of an earlier visit until the first response, so that the back button restores a list's
   * scroll position. Never cache a single object: it may have been deleted, or re-created under the same name.
   */
  readonly isCached?: boolean;
}

const cache = new Map<string, unknown>();

/**
 * Loads data when the component mounts and whenever `name` changes, and then reloads it every `everyMs` milliseconds
 * while the page is visible.
 * @param name identifies what is loaded
 */
export function useLoaded<Data>(
  name: string,
  load: (signal: AbortSignal) => Promise<Data>,
  everyMs?: number,
  { isCached = false }: LoadOptions = {},
): LoadState<Data> {
  const [state, setState] = useState<{ name: string; data?: Data; failure?: Error }>({ name });
  const [turn, setTurn] = useState(0);
  const latest = useRef(load);
  latest.current = load;

  // Use a layout effect so that the request starts sooner: regular effects run only after the page has been painted.
  // biome-ignore lint/correctness/useExhaustiveDependencies: `turn` triggers a reload
  useLayoutEffect(() => {
    const controller = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const run = async (): Promise<void> => {
      try {
        const data = await latest.current(controller.signal);
        if (controller.signal.aborted) return;
        if (isCached) cache.set(name, data);
        setState({ name, data });
      } catch (failure) {
        if (controller.signal.aborted) return;
        const isGone = failure instanceof ApiError && failure.status === 404;
        setState((before) => ({ ...(before.name === name && !isGone ? before : { name }), failure: failure as Error }));
      }
      if (everyMs !== undefined) timer = setTimeout(again, everyMs);
    };
    const again = (): void => {
      if (document.hidden) document.addEventListener('visibilitychange', again, { once: true });
      else void run();
    };
    void run();
    return () => {
      controller.abort();
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', again);
    };
  }, [name, everyMs, turn]);

  const reload = useCallback(() => setTurn((before) => before + 1), []);
  const current = state.name === name ? state : undefined;
  return {
    data: current?.data ?? (isCached ? (cache.get(name) as Data | undefined) : undefined),
    failure: current?.failure,
    reload,
  };
}
