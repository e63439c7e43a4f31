/** The errors of a restore onto a cluster that already has data, which often comes only from its init file. */
import type { SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { BackupError } from './archive.ts';

class RestoreConflict extends BackupError {
  /** The commands that remove what is in the way. */
  readonly commands: readonly SuggestedCommand[];

  constructor(message: string, command: SuggestedCommand) {
    super(message);
    this.commands = [command];
  }
}

export function usedTopicsError(names: readonly string[]): BackupError {
  return new RestoreConflict(
    `a restore never overwrites a topic, and these have been used: ${names.join(', ')}. ` +
      'Delete them, select others with --topics, or use --rename OLD=NEW',
    suggest(
      'If they hold only the seed records of an init file, delete them and restore again',
      shellCommand`samsa topic delete ${names}`,
    ),
  );
}

export function ownSchemasError(message: string, subjects: readonly string[]): BackupError {
  return new RestoreConflict(
    message,
    suggest(
      'If they come only from an init file, delete them and restore again',
      shellCommand`samsa schema delete ${subjects} --permanent`,
    ),
  );
}
