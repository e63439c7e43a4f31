/** Handles the case in which the terminal is closed while this process is still attached to it. */
import { closeSync, fstatSync } from 'node:fs';
import { isatty } from 'node:tty';

/**
 * Closes any standard I/O descriptor whose terminal has gone away. On exit, Node tries to restore the terminal's mode
 * and aborts if the terminal no longer exists (`ResetStdio`), but it skips descriptors that are closed. Pipes and files
 * stay open, because Node prints an uncaught error only after the `exit` event.
 */
export function leaveClosedTerminals(): void {
  for (const descriptor of [0, 1, 2]) {
    try {
      if (!isatty(descriptor) && fstatSync(descriptor).isCharacterDevice()) closeSync(descriptor);
    } catch {}
  }
}
