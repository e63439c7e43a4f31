import { createRequire } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadMaps } from '../../../src/common/platform/files/mapped-memory.ts';
import { loadKoffi } from '../../../src/common/platform/native.ts';
import { loadFileSender } from '../../../src/common/platform/network/send-file.ts';

// Only Linux has all of these calls, and only there does koffi have a 32-bit binary.
test.runIf(process.platform === 'linux')('calls with 64-bit offsets are not bound on 32-bit ARM', () => {
  expect([loadMaps(), loadFileSender()]).not.toContain(undefined);

  // Report 32-bit ARM, but keep serving this machine's binary, as if the one for ARM were installed.
  const koffi = loadKoffi();
  const arch = Object.getOwnPropertyDescriptor(process, 'arch')!;
  const load = Object.assign(() => koffi, createRequire(import.meta.url));
  const builtin = vi.spyOn(process, 'getBuiltinModule').mockReturnValue({ createRequire: () => load });
  Object.defineProperty(process, 'arch', { ...arch, value: 'arm' });
  onTestFinished(() => {
    builtin.mockRestore();
    Object.defineProperty(process, 'arch', arch);
  });

  expect(loadKoffi()).toBe(koffi);
  expect([loadMaps(), loadFileSender()]).toEqual([undefined, undefined]);
});
