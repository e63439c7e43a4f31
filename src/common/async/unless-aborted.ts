/**
 * Rejects as soon as the signal is aborted, after a call of `cancel`. Responses that depend on other clients, as for
 * JoinGroup, may come much later.
 */
export function unlessAborted<T>(response: Promise<T>, signal: AbortSignal, cancel: () => void = () => {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      cancel();
      reject(signal.reason);
    };
    const settled = (): void => signal.removeEventListener('abort', abort);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    response.then(resolve, reject).then(settled);
  });
}
