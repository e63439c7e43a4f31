const MAX_NAME = 249;
const ILLEGAL = /[^a-zA-Z0-9._-]/u;

/** Returns the reason why `name` is not a valid topic name, or undefined if it is valid. */
export function invalidTopicName(name: string): string | undefined {
  if (name === '') return 'The topic name is empty. Give the topic a name.';
  if (name === '.' || name === '..') return `A topic cannot be named '${name}'. Choose another name.`;
  if (name.length > MAX_NAME) {
    return `The topic name '${name.slice(0, 40)}…' has ${name.length} characters. Shorten it to at most ${MAX_NAME}.`;
  }
  const illegal = ILLEGAL.exec(name)?.[0];
  if (illegal === undefined) return undefined;
  return `The topic name '${name}' contains ${JSON.stringify(illegal)}. Use only a-z, A-Z, 0-9, '.', '_' and '-'.`;
}
