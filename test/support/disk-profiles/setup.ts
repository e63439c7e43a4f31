/** A vitest setup file that puts every `MemoryFileSystem` of the tests under the selected disk profile. */
import { vi } from 'vitest';
import type * as Memory from '../../../src/common/platform/files/memory-file-system.ts';

vi.mock('../../../src/common/platform/files/memory-file-system.ts', async (importOriginal) => {
  const original = await importOriginal<typeof Memory>();
  const { profiledClass } = await import('./profiled-disk.ts');
  return { ...original, MemoryFileSystem: profiledClass(original) };
});
