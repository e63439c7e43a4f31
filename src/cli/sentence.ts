import { join, sep } from 'node:path';
import { diskAdvice } from '../common/platform/files/disk-advice.ts';
import { isFileSystemError } from '../common/platform/files/file-system.ts';

/** A user-facing description of an error. */
export interface Sentence {
  readonly text: string;
  /** Whether the error is a bug in Samsa, in which case the stack trace is printed too. */
  readonly isOurBug: boolean;
}

const ADDRESS_ERRORS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use by another program; stop it, or set another port in listeners',
  EADDRNOTAVAIL: 'this machine has no such address; correct the host in listeners',
  ENOTFOUND: 'the host name of a listener cannot be resolved',
};

/** Maps each listener setting to the command-line flag that changes its port. */
const PORT_FLAGS: Readonly<Record<string, string>> = { listeners: '--port', 'http.listeners': '--http-port' };

/** @param logDirs advice about a file in one of these directories covers the whole directory */
export function sentence(failure: unknown, logDirs: readonly string[] = []): Sentence {
  if (!(failure instanceof Error)) return { text: String(failure), isOurBug: true };
  const code = 'code' in failure && typeof failure.code === 'string' ? failure.code : undefined;
  const flag = 'takenPortKey' in failure ? PORT_FLAGS[String(failure.takenPortKey)] : undefined;
  if (flag !== undefined) return { text: `${failure.message} or with ${flag}`, isOurBug: false };
  const directory = logDirs.find((each) => 'path' in failure && String(failure.path).startsWith(join(each, sep)));
  const hint =
    ADDRESS_ERRORS[code ?? ''] ??
    (isFileSystemError(failure) && code !== 'ENOENT' ? diskAdvice(failure, directory) : undefined);
  const text = hint === undefined ? failure.message : `${failure.message}: ${hint}`;
  const isOurBug =
    [TypeError, RangeError, ReferenceError, SyntaxError].some((kind) => failure instanceof kind) && !code;
  return { text, isOurBug };
}
