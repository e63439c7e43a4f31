/** A one-shot signal. Once `raise` has been called, the `raised` promise stays resolved. */
export class Signal {
  raise: () => void = () => {};
  readonly raised = new Promise<void>((resolve) => {
    this.raise = resolve;
  });
}
