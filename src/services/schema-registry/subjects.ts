/**
 * Subject names. `:.staging:orders-value` is a subject in the context `.staging`, which has its own ID space. Names
 * without such a prefix belong to the default context.
 */
import { abridged } from '../../common/text/wording.ts';
import { RegistryError } from './errors.ts';

export const DEFAULT_CONTEXT = '.';
/** The context whose config and mode apply to all contexts. */
export const GLOBAL_CONTEXT = '.__GLOBAL';
export const ALL_CONTEXTS = '*';

/** Scans call this for each subject, so it reads only the context prefix. */
export function splitSubject(subject: string): { readonly context: string; readonly name: string } {
  if (!subject.startsWith(':.') && !subject.startsWith(':*:')) return { context: DEFAULT_CONTEXT, name: subject };
  const end = subject.indexOf(':', 1);
  if (end === -1) return { context: subject.slice(1), name: '' };
  return { context: subject.slice(1, end), name: subject.slice(end + 1) };
}

export function contextOf(subject: string): string {
  return splitSubject(subject).context;
}

/** The fully qualified name. An already qualified subject keeps its context; any other is placed in `context`. */
export function qualified(subject: string, context = DEFAULT_CONTEXT): string {
  const { context: own, name } = splitSubject(subject);
  const used = name === subject ? context : own;
  return used === DEFAULT_CONTEXT ? name : `:${used}:${name}`;
}

/**
 * Returns a predicate that tests whether a subject starts with the prefix. The prefix may select one context, or all
 * contexts with `:*:`.
 */
export function prefixMatcher(prefix: string): (subject: string) => boolean {
  const wanted = splitSubject(prefix);
  return (subject) => {
    const { context, name } = splitSubject(subject);
    return (wanted.context === ALL_CONTEXTS || wanted.context === context) && name.startsWith(wanted.name);
  };
}

/**
 * Returns a predicate that tests whether a subject is in `scope`, which is either a single subject or a whole context.
 */
export function scopeMatcher(scope: string): (subject: string) => boolean {
  return scope === qualified('', contextOf(scope)) ? prefixMatcher(scope) : (subject) => subject === scope;
}

/** Throws INVALID_SUBJECT unless schemas can be registered under this name. */
export function checkSubject(subject: string): void {
  const { context, name } = splitSubject(subject);
  const isReserved = ['', '__GLOBAL', '__EMPTY'].includes(name) || [ALL_CONTEXTS, GLOBAL_CONTEXT].includes(context);
  // Also reject an explicit prefix for the default context, because `:.:orders` and `orders` would be two names for the
  // same subject.
  if (isReserved || qualified(subject) !== subject || /\p{Cc}/u.test(subject)) {
    throw new RegistryError(
      'INVALID_SUBJECT',
      `'${abridged(subject)}' cannot be a subject; choose a name that is not empty or reserved, and has no control character or :.: prefix`,
    );
  }
}
