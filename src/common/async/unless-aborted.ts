/**
 * Waits for `response`, but calls `cancel` and rejects as soon as the signal is aborted. Used for responses that can be
 * delayed by other clients, such as JoinGroup.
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
    void response.then(resolve, reject).then(settled);
  });
}
