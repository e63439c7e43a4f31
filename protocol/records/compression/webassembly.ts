/** The parts of the WebAssembly API that the codecs use. TypeScript defines them only in its DOM library. */
declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new <Exports>(module: object, imports: object) => { readonly exports: Exports };
};

const compiledByPath = new Map<string, object>();

/**
 * Instantiates a WebAssembly file synchronously. The file is part of an installed package and is read only once, so
 * this bypasses Samsa's file system port.
 */
export function instantiateFile<Exports>(path: string, imports: object): { readonly exports: Exports } {
  let compiled = compiledByPath.get(path);
  if (compiled === undefined) {
    compiled = new WebAssembly.Module(process.getBuiltinModule('node:fs').readFileSync(path));
    compiledByPath.set(path, compiled);
  }
  return new WebAssembly.Instance<Exports>(compiled, imports);
}
