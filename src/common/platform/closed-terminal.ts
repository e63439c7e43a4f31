/** Handles the case in which the terminal is closed while this process is still attached to it. */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/**
 * Closes any standard I/O descriptor whose terminal has gone away. On exit, Node tries to restore the terminal's mode
 * and aborts if the terminal no longer exists (`ResetStdio`), but it skips descriptors that are closed. Call this last,
 * because nothing can be written afterwards.
 */
export function leaveClosedTerminals(): void {
  for (const descriptor of [0, 1, 2]) {
    if (isatty(descriptor)) continue;
    try {
      closeSync(descriptor);
    } catch {}
  }
}
