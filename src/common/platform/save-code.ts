/** Saves the code that V8 has compiled so far, if `code-cache.ts` has loaded this process's Samsa. */
export function saveCompiledCode(): void {
  process.getBuiltinModule('node:diagnostics_channel').channel('samsa:used').publish({});
}
