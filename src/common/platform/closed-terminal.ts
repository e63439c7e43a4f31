/** Handles terminals that were closed while this process used them. */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/**
 * Closes the standard descriptors that are no longer terminals. On exit, Node restores the terminal's mode and aborts
 * if the terminal is gone (`ResetStdio`), but it skips closed descriptors. Call this last, because nothing can be
 * written afterwards.
 */
export function leaveClosedTerminals(): void {
  for (const descriptor of [0, 1, 2]) {
    if (isatty(descriptor)) continue;
    try {
      closeSync(descriptor);
    } catch {}
  }
}
