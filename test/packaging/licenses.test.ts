/** The release build must notice third-party code whose license it would not ship. */
import { expect, test } from 'vitest';
import { thirdPartyLicenses } from '../../scripts/release/licenses.mjs';

const SNAPPY = 'node_modules/@napi-rs/snappy-win32-x64-msvc/snappy.node';
const licensesFor = (path: string, content = '') => thirdPartyLicenses(new Map([[path, Buffer.from(content)]]), '');

test("a platform's binary package gets the license of its main package", () => {
  expect(licensesFor(SNAPPY)).toMatch(/^snappy [\d.]+\n\nMIT License/m);
});

test('a binary in a package that had none fails the build', () => {
  expect(() => licensesFor('node_modules/pino/fast.wasm')).toThrow('fast.wasm is a new binary');
});

test.for([
  '/root/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f/left-pad-1.2.3/src/lib.rs',
  'C:\\cargo\\index.crates.io-1949cf8c6b5b557f\\left-pad-1.2.3\\src\\lib.rs',
  '/rust/deps/left-pad-1.2.3/src/lib.rs',
])('a binary with an unlisted Rust crate fails the build: %s', (source) => {
  expect(() => licensesFor(SNAPPY, `\0${source}\0`)).toThrow('contains left-pad.');
});
