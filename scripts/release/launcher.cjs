/**
 * The entry point of the single executable. It unpacks the installed package once, and then runs it as Node would, so
 * worker threads, native libraries, the console and lazily loaded code are ordinary files (ADR 0050).
 */
const fs = require('node:fs');
const { createRequire } = require('node:module');
const { basename, dirname, join, resolve, sep } = require('node:path');
const sea = require('node:sea');

/** `files` lists `[path, bytes]` for each file, in the order in which they are stored in the `contents` asset. */
const { name, files } = JSON.parse(sea.getAsset('index', 'utf8'));

const directory = unpacked();
// Support being called with a script path, as Node is. Both `samsa start --brokers` and the `#!` lines of the image's
// scripts call this executable that way.
if (isInside(process.argv[2])) process.argv.splice(1, 1);
else process.argv[1] = join(directory, 'dist', 'cli', 'main.js');
// The entry script of a single executable can import only Node built-ins, so hand over to an unpacked file, which can
// import anything.
createRequire(process.execPath)(join(directory, 'import.cjs'))(process.argv[1]);

function isInside(path = '') {
  return path.includes(sep) && fs.existsSync(path) && fs.realpathSync(path).startsWith(directory + sep);
}

function unpacked() {
  const failures = [];
  for (const [cache, isChosen] of caches()) {
    try {
      fs.mkdirSync(cache, { recursive: true, mode: 0o700 });
      // Follow a link only if the user chose the directory. In the temporary directory, anyone could have made it.
      const real = isChosen ? fs.realpathSync(cache) : join(fs.realpathSync(dirname(cache)), basename(cache));
      checkAncestors(real);
      checkPrivate(real);
      const target = join(real, name);
      fs.mkdirSync(target, { recursive: true, mode: 0o755 });
      checkPrivate(target);
      complete(target);
      return fs.realpathSync(target);
    } catch (failure) {
      failures.push(failure instanceof Error ? failure.message : failure);
    }
  }
  const advice = 'Set SAMSA_CACHE_DIR to a directory that only you can write to or replace.';
  console.error(`samsa: cannot unpack its program files (${failures.join('; ')}). ${advice}`);
  process.exit(1);
}

/**
 * Candidate cache directories. The temporary directory comes last, since the OS may purge it while a broker is running.
 * @returns {Generator<[directory: string, isChosen: boolean], void, void>}
 */
function* caches() {
  const { SAMSA_CACHE_DIR, XDG_CACHE_HOME, LOCALAPPDATA, HOME } = process.env;
  if (SAMSA_CACHE_DIR) return yield [resolve(SAMSA_CACHE_DIR), true];
  /** @type {Record<string, string | undefined>} */
  const byPlatform = {
    win32: LOCALAPPDATA,
    darwin: HOME && join(HOME, 'Library', 'Caches'),
    linux: XDG_CACHE_HOME || (HOME && join(HOME, '.cache')),
  };
  const ofUser = byPlatform[process.platform];
  // Use the user's cache directory only if this user owns it, and others cannot replace what is in it. Under sudo, the
  // home directory may belong to another user.
  /** @param {import('node:fs').Stats} status */
  const isUsable = (status) => isOwn(status) && (process.platform === 'win32' || isSticky(status) || !isShared(status));
  if (ofUser && [ofUser, dirname(ofUser)].every((path) => !fs.existsSync(path) || isUsable(fs.statSync(path)))) {
    yield [resolve(ofUser, 'samsa'), false];
  }
  yield [join(require('node:os').tmpdir(), `samsa-${process.geteuid?.() ?? 'cache'}`), false];
}

/** @param {import('node:fs').Stats} status */
function isOwn({ uid }) {
  return process.geteuid === undefined || uid === process.geteuid();
}

/**
 * Whether others have write access. That of the group is harmless if it is the user's private group.
 * @param {import('node:fs').Stats} status
 */
function isShared({ uid, gid, mode }) {
  return (mode & (uid !== 0 && gid === uid ? 0o002 : 0o022)) !== 0;
}

/**
 * In a sticky directory, other users can rename or delete only their own entries.
 * @param {import('node:fs').Stats} status
 */
function isSticky({ mode }) {
  return (mode & 0o1000) !== 0;
}

/**
 * Anyone who can write to an ancestor could replace the cache, even while the broker runs. The check goes from the top
 * down, so that nobody else can replace a directory after its check.
 * @param {string} path
 */
function checkAncestors(path) {
  const parent = dirname(path);
  if (process.platform === 'win32' || parent === path) return;
  checkAncestors(parent);
  const status = fs.lstatSync(parent);
  // In a user namespace, root's directories appear under another ID.
  const isTrusted = isOwn(status) || status.uid === 0 || status.uid === fs.statSync(sep).uid;
  if (!isTrusted || status.isSymbolicLink()) throw new Error(`other users can write to ${parent}, which user ${status.uid} owns`);
  if (isShared(status) && !isSticky(status)) throw new Error(`other users can write to ${parent}, so it needs chmod go-w or chmod +t`);
}

/**
 * Anyone who can write to the cache could run code as this user. Root may own it, as in the image.
 * @param {string} path
 */
function checkPrivate(path, status = fs.lstatSync(path)) {
  if (process.platform === 'win32') return;
  const isTrusted = isOwn(status) || status.uid === 0;
  if (isTrusted && !status.isSymbolicLink() && !isShared(status)) return;
  throw new Error(`other users can write to ${path}`);
}

/**
 * Writes the files that are missing or truncated, for example after a power failure. Safe to run in several processes
 * concurrently.
 * @param {string} target
 */
function complete(target) {
  let contents;
  let end = 0;
  for (const [path, bytes] of files) {
    const file = join(target, path);
    const isThere = () => {
      const status = fs.statSync(file, { throwIfNoEntry: false });
      if (status !== undefined) checkPrivate(file, status);
      return status?.size === bytes;
    };
    end += bytes;
    if (isThere()) continue;
    contents ??= require('node:zlib').brotliDecompressSync(sea.getRawAsset('contents'));
    // Use a random suffix, since processes in different containers can have the same PID.
    const unfinished = `${file}.${Math.random().toString(36).slice(2)}`;
    fs.mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
    try {
      fs.writeFileSync(unfinished, contents.subarray(end - bytes, end), { mode: 0o644 });
      fs.renameSync(unfinished, file);
    } catch (failure) {
      fs.rmSync(unfinished, { force: true });
      // Ignore the failure if another process has already written the file. Windows cannot replace a library that
      // another process has loaded.
      if (!isThere()) throw failure;
    }
  }
}
