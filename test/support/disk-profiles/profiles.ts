/**
 * Runs tests and simulations on the disks of other platforms. `SAMSA_TEST_DISK` selects the profile, as do
 * `npm test -- --disk NAME` and `npm run test:simulation -- --disk NAME`.
 */
import { sleep } from '../../../src/common/async/sleep.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { PortableFileSystem, type SharingWaits } from '../../../src/common/platform/files/portable-file-system.ts';
import type { Random } from '../../../src/common/platform/random.ts';
import { CaseInsensitiveDisk } from './case-insensitive-disk.ts';
import { WindowsDisk } from './windows-disk.ts';

type Profile = (disk: FileSystem, scanner: Random, waits: SharingWaits) => FileSystem;

/** Each profile ends in a `PortableFileSystem`, as the real file system does. */
const PROFILES: Readonly<Record<string, Profile>> = {
  windows: (disk, scanner, waits) =>
    new PortableFileSystem(new WindowsDisk(disk, { scanner, detectsDeadlocks: true }), waits),
  'windows-no-directory-flush': (disk, scanner, waits) =>
    new PortableFileSystem(
      new WindowsDisk(disk, { scanner, detectsDeadlocks: true, flushesDirectories: false }),
      waits,
    ),
  'case-insensitive': (disk) => new PortableFileSystem(new CaseInsensitiveDisk(disk)),
};

/** Retries without delay. The simulated programs release their files after a number of attempts, not after a time. */
export const NO_WAITS: SharingWaits = { sleep: async () => {}, block: () => {} };

export function waitsOn(clock: Clock): SharingWaits {
  return { ...NO_WAITS, sleep: (ms) => sleep(clock, ms) };
}

/** Returns a process's view of `disk` under the selected profile, or `disk` itself if none is selected. */
export function underProfile(disk: FileSystem, scanner: Random, waits: SharingWaits): FileSystem {
  const name = process.env.SAMSA_TEST_DISK;
  if (!name) return disk;
  const profile = PROFILES[name];
  if (profile === undefined) throw new Error(`unknown disk profile ${name}; use ${Object.keys(PROFILES).join(', ')}`);
  return profile(disk, scanner, waits);
}
