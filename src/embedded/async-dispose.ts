/** Polyfills the `await using` symbol on runtimes that lack it, such as Node 20 in jest's VM contexts. */
export function provideAsyncDispose(): void {
  if (Symbol.asyncDispose !== undefined) return;
  Object.defineProperty(Symbol, 'asyncDispose', { value: Symbol('Symbol.asyncDispose') });
}
