/**
 * Samsa words its error messages itself, so transcripts are compared without them. The exception class, which stands
 * for the error code, must be the same, and so must everything that the tool itself prints.
 */

/** A message follows the name of an exception, or the summary that kafka-features prints for each feature. */
const MESSAGE =
  /(?:org\.apache\.kafka\.common\.errors\.\w+Exception:|^(?:Could|Can) not (?:upgrade|downgrade|disable) \S+(?: to \d+)?\.) (.+)/;

/** Replaces each error message in a command's output, also where the tool repeats it without the exception. */
export function withoutMessages(block: readonly string[]): string[] {
  const longestFirst = messagesOf(block).sort((a, b) => b.length - a.length);
  return block.map((line) => longestFirst.reduce((rest, message) => rest.replace(message, '<message>'), line));
}

/** The names and numbers of the command line that Kafka's error messages mention and Samsa's do not. */
export function missingFacts(ours: readonly string[], theirs: readonly string[]): string[] {
  const given = wordsOf(theirs.slice(0, 1)).filter((word) => /[\d._]/.test(word));
  const inTheirs = wordsOf(messagesOf(theirs));
  const inOurs = wordsOf(messagesOf(ours));
  return given.filter((word) => inTheirs.includes(word) && !inOurs.includes(word));
}

function messagesOf(block: readonly string[]): string[] {
  return block.flatMap((line) => MESSAGE.exec(line)?.[1] ?? []);
}

function wordsOf(lines: readonly string[]): string[] {
  return lines.join(' ').match(/\w+(?:[.-]\w+)*/g) ?? [];
}
