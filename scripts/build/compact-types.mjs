/** Shortens bundled type declarations, without changing a type or a comment's text (ADR 0081). */

/** A long union of string literals that the compiler has written out, such as the config keys. */
const LONG_UNION = /(["'])[\w.]+\1(?: \| \1[\w.]+\1){19,}/g;
/** A constant whose properties are all read-only numbers, such as the error codes. */
const NUMBER_TABLE = /(?<=^declare const \w+: )\{\n(?: +readonly \w+: -?\d+;\n)+\}/gm;
/** Comments that open source files. In a bundle, they describe nothing. */
const FILE_COMMENT = /^\/\*\*(?:(?!\*\/).)*\*\/\n(?:\n|(?=\/\*\*))/gms;
/** A comment of several lines that starts with text. Its delimiters need no lines of their own. */
const BLOCK_COMMENT = /\/\*\*\n +\* (?!@)((?:(?!\*\/).)*?)\n +\*\//gs;

/** @param {string} code */
export function compactTypes(code) {
  return code
    .replace(FILE_COMMENT, '')
    .replace(BLOCK_COMMENT, '/** $1 */')
    .replace(LONG_UNION, (union) => factored(union.split(' | ').map((literal) => literal.slice(1, -1))))
    .replace(NUMBER_TABLE, (table) => `Readonly<${table.replaceAll('readonly ', '')}>`)
    .replace(/^(?: {4})+/gm, (indent) => '\t'.repeat(indent.length / 4));
}

/**
 * Writes a union of dotted names with each common prefix once, as in `log.${"dir"|"dirs"}`. The compiler expands it
 * again, so editors still complete every name.
 * @param {string[]} names
 * @returns {string}
 */
function factored(names) {
  const byPrefix = Map.groupBy(names, (name) => name.slice(0, name.indexOf('.') + 1));
  const members = Array.from(byPrefix, ([prefix, group]) => {
    const plain = group.map((name) => `"${name}"`).join('|');
    if (prefix === '' || group.length === 1) return plain;

    const rests = factored(group.map((name) => name.slice(prefix.length)));
    // If the rests are one template too, the two prefixes join.
    const isOneTemplate = new Set(group.map((name) => /^[^.]*\.[^.]*\./.exec(name)?.[0] ?? name)).size === 1;
    const shared =
      isOneTemplate && rests.startsWith('`') ? `\`${prefix}${rests.slice(1)}` : `\`${prefix}\${${rests}}\``;
    return shared.length < plain.length ? shared : plain;
  });
  return members.join('|');
}
