import { ActionIcon } from '@mantine/core';
import { copyIcon } from '../app/icons.tsx';
import { notify } from '../app/notices.tsx';

interface CopyButtonProps {
  readonly text: string;
  /** A short name for the content being copied, such as `value`. */
  readonly what: string;
}

/**
 * A button that copies text to the clipboard. It is not rendered if the Clipboard API is unavailable; browsers provide
 * that API only on localhost or over HTTPS.
 */
export function CopyButton({ text, what }: CopyButtonProps) {
  const { clipboard } = navigator as Partial<Navigator>;
  if (clipboard === undefined) return null;
  const copy = async (): Promise<void> => {
    await clipboard.writeText(text);
    notify(`Copied the ${what}`);
  };
  return (
    <ActionIcon size="sm" onClick={copy} aria-label={`Copy the ${what}`}>
      {copyIcon}
    </ActionIcon>
  );
}
