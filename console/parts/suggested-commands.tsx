import type { SuggestedCommand } from '../../protocol/samsa/advice.ts';
import { CopyButton } from './copy-button.tsx';
import { VisibleText } from './visible-text.tsx';

interface SuggestedCommandsProps {
  readonly commands: readonly SuggestedCommand[];
}

/** The commands of a finding, each below its description and with a button that copies it. */
export function SuggestedCommands({ commands }: SuggestedCommandsProps) {
  return commands.map(({ description, command }) => (
    <div key={command} className="suggested-command">
      <VisibleText text={`${description}:`} />
      <div className="command">
        <code>
          <VisibleText text={command} />
        </code>
        <CopyButton text={command} what="command" />
      </div>
    </div>
  ));
}
