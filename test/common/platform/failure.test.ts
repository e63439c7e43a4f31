import { readFile } from 'node:fs/promises';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { codeOf } from '../../../src/common/platform/failure.ts';
import { isFileSystemError } from '../../../src/common/platform/files/file-system.ts';

/** An error from another JavaScript realm, which is how Node's errors appear inside Jest's sandbox. */
const foreign: unknown = runInNewContext("Object.assign(new Error('no such file'), { code: 'ENOENT' })");

describe('codeOf', () => {
  test('reads the code of an error from any realm', async () => {
    expect(foreign).not.toBeInstanceOf(Error);
    expect(codeOf(foreign)).toBe('ENOENT');
    expect(codeOf(await readFile('/no/such/file').catch((error: unknown) => error))).toBe('ENOENT');
    expect(isFileSystemError(foreign)).toBe(true);
  });

  test.each([[undefined], [null], ['ENOENT'], [new Error('none')], [{ code: 5 }]])(
    'returns undefined for %j',
    (failure) => {
      expect(codeOf(failure)).toBeUndefined();
    },
  );
});
