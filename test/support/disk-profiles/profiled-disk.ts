/**
 * A stand-in for `MemoryFileSystem` under the selected disk profile. The methods of the `FileSystem` port go through the
 * profile, and those that inject faults or inspect the disk go to the disk itself.
 */
import { setImmediate } from 'node:timers/promises';
import type { File, FileSystem } from '../../../src/common/platform/files/file-system.ts';
import type * as Memory from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { NO_WAITS, underProfile } from './profiles.ts';

/**
 * A long backoff yields to the event loop. Otherwise the retries would time out before a slow operation of the test
 * itself could finish and close the file.
 */
const sleep = async (ms: number): Promise<void> => (ms < 100 ? undefined : setImmediate());

const mount = (disk: FileSystem): FileSystem => underProfile(disk, seededRandom(1), { ...NO_WAITS, sleep });

let cached: object | undefined;

/** Returns the same class to every test file, because they share the modules that use `instanceof` on it. */
export function profiledClass(original: typeof Memory): object {
  cached ??= createClass(original);
  return cached;
}

function createClass(original: typeof Memory): object {
  /** Tests wrap files with the spread syntax, which would drop the methods of a class. */
  const withOwnMethods = (file: File): File => {
    const methods = ['size', 'read', 'readNow', 'sendNow', 'write', 'writeSync', 'truncate', 'sync', 'close'] as const;
    const bound = Object.fromEntries(methods.map((name) => [name, file[name].bind(file)]));
    return { ...file, isSendable: false, ...bound };
  };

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
      const result = Reflect.get(target, name).apply(target, disks);
      if (['kill', 'crash', 'copyFrom', 'forkFrom', 'remount'].includes(name)) this.mounted = mount(this.disk);
      return name === 'open' ? Promise.resolve<File>(result).then(withOwnMethods) : result;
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
  return Profiled;
}
