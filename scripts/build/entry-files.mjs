/** The small files that users and Node start from. Each leads to the CommonJS chunks. */

const REQUIRE = 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);';

/** @param {string[]} names */
const exporting = (names) => `export const { ${names.join(', ')} } = entry;\n`;

/** The library's `index.cjs`. A bundler follows its `require`, and so does a process that can have no cache. */
export const libraryLoader = `const { join } = process.getBuiltinModule("node:path");
const cached = require("./code-cache.cjs").loadCached(join(__dirname, ".."), join(__dirname, "library.cjs"));
module.exports = cached ?? require("./library.cjs");
`;

/**
 * The `index.cjs` of another entry point.
 * @param {string} file the name of its code, in the same directory
 */
export const loader = (file) => `const { join } = process.getBuiltinModule("node:path");
const cached = require("../code-cache.cjs").loadShared(join(__dirname, "..", ".."), join(__dirname, "${file}"));
module.exports = cached ?? require("./${file}");
`;

/**
 * The library's `index.js`. It loads the package by name, which still resolves after a bundler has moved this file.
 * @param {string[]} names
 */
export const libraryFacade = (names) => `${REQUIRE}\nconst entry = require("samsa-kafka");\n${exporting(names)}`;

/**
 * The `index.js` of another entry point, which shares its classes with the library.
 * @param {string[]} names
 */
export const facade = (names) => `import entry from "./index.cjs";\n${exporting(names)}`;

/** `cli/main.js` */
export const command = `${REQUIRE}
const { join } = require("node:path");
const main = require.resolve("./main.cjs");
const cached = require("../code-cache.cjs").loadCached(join(main, "..", "..", ".."), main, true);
await (cached ?? require(main)).finished;
`;
