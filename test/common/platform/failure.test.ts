import { readFile } from 'node:fs/promises';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { codeOf } from '../../../src/common/platform/failure.ts';
import { isOfFileSystem } from '../../../src/common/platform/files/file-system.ts';

/** As jest's sandbox sees an error that Node makes. */
const foreign: unknown = runInNewContext("Object.assign(new Error('no such file'), { code: 'ENOENT' })");

describe('codeOf', () => {
  test('reads the code of an error of whatever realm', async () => {
    expect(foreign).not.toBeInstanceOf(Error);
    expect(codeOf(foreign)).toBe('ENOENT');
    expect(codeOf(await readFile('/no/such/file').catch((error: unknown) => error))).toBe('ENOENT');
    expect(isOfFileSystem(foreign)).toBe(true);
  });

  test.each([[undefined], [null], ['ENOENT'], [new Error('none')], [{ code: 5 }]])('%j has none', (failure) => {
    expect(codeOf(failure)).toBeUndefined();
  });
});
