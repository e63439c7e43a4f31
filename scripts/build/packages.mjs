/**
 * Collects the licenses of the packages that the build has copied into `dist/`, and lists those packages for the
 * software bill of materials (SBOM).
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../common/project.mjs';

export const SEPARATOR = `\n${'-'.repeat(80)}\n\n`;

/** A license file at any depth, because a package may contain another project's code. Nested packages have their own. */
const LICENSE_FILE = /^(?!node_modules)(.*[/\\])?(licen[cs]e|notice|copying)[^/\\]*$/i;

/**
 * Returns the packages that the given build inputs belong to. Each package is identified by its path in the lock file,
 * such as `node_modules/a/node_modules/b`.
 * @param {string[]} inputs
 */
export function packagesOf(inputs) {
  const directories = inputs.flatMap(
    (path) => /node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  );
  return [...new Set(directories)].sort();
}

/**
 * The name, version and license text of each package.
 * @param {string[]} packages
 */
export function licensesOf(packages) {
  const texts = packages.map((path) => {
    const directory = join(root, path);
    const { name, version, license, author } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    const text =
      licenseTextIn(directory) ||
      (license === 'MIT' && author && mitLicense(author.name ?? author)) ||
      // A few AWS SDK packages are published without their repository's license file, so use the one from `client-s3`.
      (license === 'Apache-2.0' && name.startsWith('@aws-sdk/') && licenseTextIn(join(directory, '..', 'client-s3')));
    if (!text) throw new Error(`${name} has no license text, so it cannot be shipped`);
    return `${name} ${version}\n\n${text}\n`;
  });
  return [...new Set(texts)].join(SEPARATOR);
}

/**
 * Returns a package's license text. It is read from the license files or, if there are none, from the README's license
 * section, provided that this contains the full text. Returns an empty string if neither is available.
 * @param {string} directory
 */
function licenseTextIn(directory) {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  /** @param {RegExp} pattern */
  const read = (pattern) =>
    files
      .filter((file) => pattern.test(file))
      .map((file) => readFileSync(join(directory, file), 'utf8').trim())
      .join('\n\n');
  const inReadme = /^#+ Licen[cs]e\s+(Copyright.*)/ims;
  return read(LICENSE_FILE) || (inReadme.exec(read(/^readme/i))?.[1] ?? '');
}

/**
 * The SPDX text of the MIT license, for packages that only declare it in `package.json`.
 * @param {string} author
 */
function mitLicense(author) {
  return `MIT License

Copyright (c) ${author}

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated documentation files (the
"Software"), to deal in the Software without restriction, including without limitation the rights to use, copy, modify, merge, publish,
distribute, sublicense, and/or sell copies of the Software, and to permit persons to whom the Software is furnished to do so, subject to
the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF
MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR
ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION WITH
THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.`;
}

/** @param {string[]} packages */
export function writeNotices(packages) {
  const sorted = [...new Set(packages)].sort();
  writeFileSync(join(root, 'dist', 'THIRD-PARTY-LICENSES.txt'), licensesOf(sorted));
  writeFileSync(join(root, 'dist', '.packages.json'), JSON.stringify(sorted, null, 2));
}
