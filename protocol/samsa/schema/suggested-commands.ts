import { string } from '../../schema/table.ts';
import type { SuggestedCommand } from '../advice.ts';
import { truncated } from './define.ts';

export const suggestedCommand = { description: string('0+'), command: string('0+') };

/** Omits the commands that an overlong name makes too long to send. A truncated command could do something else. */
export function withoutOverlong(commands: readonly SuggestedCommand[]): SuggestedCommand[] {
  return commands.filter(({ command }) => truncated(command) === command);
}
