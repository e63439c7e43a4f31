/**
 * Builds `dist/console/`: the console with all its libraries bundled, precompressed so that the broker never has to
 * compress it. File names contain a content hash, so browsers can cache them. Fails if the console exceeds its size
 * budget.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { licensesOf, packagesOf } from './build/packages.mjs';
import { root } from './project.mjs';

/** The limit for the total gzipped size of all files. */
const MAX_COMPRESSED_BYTES = 350_000;

const settings = {
  absWorkingDir: root,
  entryPoints: { main: 'console/main.tsx', icon: 'console/icon.svg' },
  outdir: 'dist/console',
  entryNames: '[name]-[hash]',
  chunkNames: '[name]-[hash]',
  bundle: true,
  splitting: true,
  minify: true,
  format: 'esm',
  target: 'es2022',
  jsx: 'automatic',
  loader: { '.svg': 'copy' },
  define: { 'process.env.NODE_ENV': '"production"' },
  legalComments: 'none',
  metafile: true,
  write: false,
  logLevel: 'warning',
};

/** Builds the console, and returns the packages whose code is bundled into it. */
export async function buildConsole(esbuild) {
  const { outputFiles, metafile } = await esbuild.build(settings);
  const directory = join(root, 'dist', 'console');
  mkdirSync(directory, { recursive: true });
  let compressedBytes = 0;
  for (const { path, contents } of outputFiles) {
    const gzip = gzipSync(contents, { level: 9 });
    compressedBytes += gzip.length;
    writeFileSync(`${path}.gz`, gzip);
    const params = { [constants.BROTLI_PARAM_SIZE_HINT]: contents.length };
    writeFileSync(`${path}.br`, brotliCompressSync(contents, { params }));
  }
  writeFileSync(join(directory, 'index.html'), page(metafile.outputs));
  const packages = packagesOf(Object.keys(metafile.inputs));
  writeFileSync(join(directory, 'licenses.txt.gz'), gzipSync(licensesOf(packages)));
  if (compressedBytes > MAX_COMPRESSED_BYTES) {
    throw new Error(`the console is ${compressedBytes} bytes compressed, more than ${MAX_COMPRESSED_BYTES}`);
  }
  return packages;
}

/** Renders `console/index.html` with links to the files needed on first load. */
function page(outputs) {
  const [script, { cssBundle, imports }] = Object.entries(outputs).find(
    ([, { entryPoint }]) => entryPoint === 'console/main.tsx',
  );
  const icon = Object.keys(outputs).find((path) => path.endsWith('.svg'));
  const chunks = imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => path);
  const address = (path) => `console/${basename(path)}`;
  const head = [
    `<link rel="icon" href="${address(icon)}">`,
    `<link rel="stylesheet" href="${address(cssBundle)}">`,
    ...chunks.map((path) => `<link rel="modulepreload" href="${address(path)}">`),
    `<script type="module" src="${address(script)}"></script>`,
  ];
  return readFileSync(join(root, 'console', 'index.html'), 'utf8').replace('<!-- files -->', head.join('\n    '));
}
