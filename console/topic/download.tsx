import { Button } from '@mantine/core';
import type { Message } from '../api/messages.ts';
import { csv, jsonLines } from '../format/export.ts';
import { counted } from '../format/numbers.ts';

/** How long the object URL stays valid, which must be long enough for the browser to start the download. */
const KEPT_MS = 10_000;

interface DownloadProps {
  readonly topic: string;
  readonly messages: readonly Message[];
}

/** Downloads the displayed messages. */
export function Download({ topic, messages }: DownloadProps) {
  const save = (extension: string, content: string): void => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
    link.download = `${topic}.${extension}`;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), KEPT_MS);
  };
  return (
    <div className="download">
      <span className="muted">Download the {counted(messages.length, 'message')} shown</span>
      <Button variant="default" onClick={() => save('jsonl', jsonLines(messages))}>
        JSON lines
      </Button>
      <Button variant="default" onClick={() => save('csv', csv(messages))}>
        CSV
      </Button>
    </div>
  );
}
