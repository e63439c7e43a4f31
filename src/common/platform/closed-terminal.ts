/** Handles terminals that were closed while this process used them. */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/**
 * When Node exits it restores the terminal's mode, and aborts if the terminal is gone (`ResetStdio`). It skips closed
 * descriptors. Call this last, because nothing can be written afterwards.
 */
export function leaveClosedTerminals(): void {
  for (const descriptor of [0, 1, 2]) {
    if (isatty(descriptor)) continue;
    try {
      closeSync(descriptor);
    } catch {}
  }
}
