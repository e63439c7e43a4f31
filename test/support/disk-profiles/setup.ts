/**
 * A vitest setup file that puts every `MemoryFileSystem` of the tests under the selected disk profile. The methods of
 * the `FileSystem` port go through the profile, and those that inject faults or inspect the disk go to the disk itself.
 */
import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import type * as Memory from '../../../src/common/platform/files/memory-file-system.ts';

vi.mock('../../../src/common/platform/files/memory-file-system.ts', async (importOriginal) => {
  const original = await importOriginal<typeof Memory>();
  const { seededRandom } = await import('../../../src/common/platform/random.ts');
  const { NO_WAITS, underProfile } = await import('./profiles.ts');
  const mount = (disk: FileSystem) => underProfile(disk, seededRandom(1), { ...NO_WAITS, sleep: () => setImmediate() });

  class Profiled {
    readonly disk: Memory.MemoryFileSystem;
    mounted: FileSystem;

    constructor(options?: Memory.MemoryFileSystemOptions) {
      this.disk = new original.MemoryFileSystem(options);
      this.mounted = mount(this.disk);
    }
  }

  const probe = new Profiled();
  const names = [...Object.keys(probe.disk), ...Object.getOwnPropertyNames(original.MemoryFileSystem.prototype)];
  for (const name of names.filter((each) => each !== 'constructor')) {
    const targetOf = (self: Profiled): object => (name in probe.mounted ? self.mounted : self.disk);
    function method(this: Profiled, ...args: unknown[]): unknown {
      const target = targetOf(this);
      const disks = args.map((arg) => (arg instanceof Profiled ? arg.disk : arg));
      const result = Reflect.apply(Reflect.get(target, name), target, disks);
      if (['kill', 'crash', 'copyFrom'].includes(name)) this.mounted = mount(this.disk);
      return result;
    }
    const property: PropertyDescriptor & ThisType<Profiled> = {
      get() {
        return Reflect.get(targetOf(this), name);
      },
      set(value) {
        Reflect.set(targetOf(this), name, value);
      },
    };
    const isMethod = typeof Reflect.get(probe.disk, name) === 'function';
    const descriptor = isMethod ? { value: method, writable: true } : property;
    Object.defineProperty(Profiled.prototype, name, { ...descriptor, configurable: true });
  }
  return { ...original, MemoryFileSystem: Profiled };
});
