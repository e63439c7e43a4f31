/** Builds a target's single executable application: Node's binary with `launcher.cjs` and the program injected. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';
import { releaseTools } from './install.mjs';
import { nodeOf } from './program.mjs';
import { ownTarget, targetNamed } from './targets.mjs';

/**
 * The options for injecting the program into the Node binary, as given in Node's documentation on single executable
 * applications.
 */
const INJECTION = [
  '--sentinel-fuse',
  'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2',
  '--macho-segment-name',
  'NODE_SEA',
];

/**
 * @param {string} target
 * @param {import('./program.mjs').Program} program the result of `programOf(target)`
 * @param {string} path
 */
export async function buildSingleFile(target, program, path) {
  const { os } = targetNamed(target);
  const work = mkdtempSync(join(tmpdir(), 'samsa-single-file-'));
  try {
    const blob = await buildBlob(program, work);
    copyFileSync((await nodeOf(target)).binary, path);
    chmodSync(path, 0o755);
    const postject = join(await releaseTools(), 'node_modules', 'postject', 'dist', 'cli.js');
    execFileSync(process.execPath, [postject, path, 'NODE_SEA_BLOB', blob, ...INJECTION], { stdio: 'pipe' });
    if (os === 'linux') writeFileSync(path, withoutSymbols(readFileSync(path)));
    if (os === 'darwin') sign(path);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/**
 * Builds the blob that is injected into the Node binary. Because it contains no code cache or snapshot, it depends only
 * on the Node version and not on the platform.
 * @param {import('./program.mjs').Program} program
 * @param {string} work
 */
async function buildBlob({ name, files }, work) {
  const index = { name, files: [...files].map(([path, { length }]) => [path, length]) };
  writeFileSync(join(work, 'index'), JSON.stringify(index));
  const params = { [constants.BROTLI_PARAM_QUALITY]: 4 };
  writeFileSync(join(work, 'contents'), brotliCompressSync(Buffer.concat([...files.values()]), { params }));
  copyFileSync(join(import.meta.dirname, 'launcher.cjs'), join(work, 'launcher.cjs'));
  const assets = { index: 'index', contents: 'contents' };
  const config = { main: 'launcher.cjs', output: 'blob', disableExperimentalSEAWarning: true, assets };
  writeFileSync(join(work, 'config.json'), JSON.stringify(config));
  const { binary } = await nodeOf(ownTarget());
  chmodSync(binary, 0o755);
  execFileSync(binary, ['--experimental-sea-config', 'config.json'], { cwd: work, stdio: 'pipe' });
  return join(work, 'blob');
}

/**
 * Removes everything outside the segments of a 64-bit ELF file, namely 18 MB of debug symbols that precede the injected
 * segment. The `strip` tool is not used because it supports only the host architecture. The symbols that native
 * libraries need are inside a segment, so they are kept.
 * @param {Buffer} elf
 */
function withoutSymbols(elf) {
  /** @param {number} at */
  const number = (at) => Number(elf.readBigUInt64LE(at));
  const segments = Array.from({ length: elf.readUInt16LE(56) }, (_, index) => {
    const header = number(32) + index * elf.readUInt16LE(54);
    const start = number(header + 8);
    return { header, start, end: start + number(header + 32), alignment: number(header + 48) };
  });
  const injectedAt = Math.max(...segments.map(({ start }) => start));
  const injected = segments.filter(({ start }) => start === injectedAt);
  const othersEnd = Math.max(...segments.filter(({ start }) => start < injectedAt).map(({ end }) => end));
  const alignment = Math.max(...injected.map((segment) => segment.alignment));
  const gap = Math.floor((injectedAt - othersEnd) / alignment) * alignment;
  if (gap < 0 || number(32) >= injectedAt) throw new Error('postject produced an unexpected ELF layout');
  for (const { header } of injected) elf.writeBigUInt64LE(BigInt(injectedAt - gap), header + 8);
  // Clear the ELF header fields that describe the section table (e_shoff, e_shnum and e_shstrndx), because that table
  // has been removed.
  elf.fill(0, 40, 48).fill(0, 60, 64);
  const end = Math.max(...injected.map((segment) => segment.end));
  return Buffer.concat([elf.subarray(0, injectedAt - gap), elf.subarray(injectedAt, end)]);
}

/**
 * Signs the executable again. macOS requires a signature, and injecting the program removed Node's original one. An ad
 * hoc signature is sufficient.
 * @param {string} path
 */
function sign(path) {
  if (process.platform === 'darwin') execFileSync('codesign', ['--force', '--sign', '-', path]);
  else if (spawnSync('rcodesign', ['sign', path]).status !== 0) {
    console.error(`${path} is not signed. Install rcodesign, or run on a Mac: codesign --force --sign - FILE`);
  }
}
