import { Button } from '@mantine/core';
import { useEffect, useRef, useState } from 'react';
import { someOf } from '../../src/common/text/wording.ts';
import { canWrite } from '../app/mode.ts';
import { csv, FORMULA_NOTE, hasFormula } from '../format/export.ts';
import { counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { allMatches, type Page } from './all-matches.ts';
import type { View } from './message-list.ts';
import { openTransactionNote } from './open-transactions.ts';
import { Redrive } from './redrive.tsx';

/** How long the object URL stays valid, which must be long enough for the browser to start the download. */
const KEPT_MS = 10_000;

interface DownloadProps {
  readonly topic: string;
  readonly view: View;
  readonly isEmpty: boolean;
}

/** Downloads or redrives all messages of the view, including those that are not shown yet. */
export function Download({ topic, view, isEmpty }: DownloadProps) {
  const [progress, setProgress] = useState<string>();
  const [failure, setFailure] = useState<Error>();
  const [note, setNote] = useState('');
  const [redriven, setRedriven] = useState<View>();
  const reading = useRef<AbortController>(undefined);
  useEffect(() => () => reading.current?.abort(), []);
  const download = async (extension: 'jsonl' | 'csv'): Promise<void> => {
    reading.current = new AbortController();
    const { signal } = reading.current;
    setFailure(undefined);
    setNote('');
    setProgress('Exporting');
    try {
      const { read, readLines, partitions, warning } = await allMatches(topic, view);
      // The browser can move blobs to disk, which it cannot do with strings.
      const parts: Blob[] = [];
      const gaps: string[] = [];
      let found = 0;
      let isGuarded = false;
      const onRetry = ({ message }: Error): void => setProgress(`Retrying: ${message}`);
      const add = (content: BlobPart[], { messages, percent, deleted }: Page<unknown>): void => {
        parts.push(new Blob(content));
        found += messages.length;
        if (deleted !== undefined) {
          gaps.push(deleted);
        }
        setProgress(`Exporting: ${counted(found, 'record')}, ${percent}%`);
      };

      if (extension === 'jsonl') {
        for await (const page of readLines({ signal, onRetry })) add([...page.messages], page);
      } else {
        for await (const page of read('decoded', { signal, onRetry })) {
          isGuarded ||= page.messages.some(hasFormula);
          add([csv(page.messages, parts.length === 0)], page);
        }
      }

      if (found > 0) save(`${topic}.${extension}`, parts);
      const gapNote = gaps.length > 0 && `Records were deleted before the export reached them: ${someOf(gaps)}.`;
      const notes = [
        found === 0 && 'There are no records to export.',
        openTransactionNote('The export', partitions),
        gapNote,
        warning(),
        isGuarded && FORMULA_NOTE,
      ];
      setNote(notes.filter(Boolean).join(' '));
    } catch (cause) {
      if (!signal.aborted && cause instanceof Error) setFailure(cause);
    }
    setProgress(undefined);
  };
  return (
    <>
      <div className="download">
        <span className="muted" aria-live="polite">
          {progress}
        </span>
        {progress === undefined ? (
          <>
            <Button variant="default" disabled={isEmpty} onClick={() => download('jsonl')}>
              Export JSON lines
            </Button>
            <Button variant="default" disabled={isEmpty} title={FORMULA_NOTE} onClick={() => download('csv')}>
              Export CSV
            </Button>
            {canWrite && (
              <Button variant="default" disabled={isEmpty} onClick={() => setRedriven(view)}>
                Send to a topic
              </Button>
            )}
          </>
        ) : (
          <Button variant="default" onClick={() => reading.current?.abort()}>
            Cancel
          </Button>
        )}
      </div>
      {note !== '' && (
        <p className="alarm warning" role="status">
          {note}
        </p>
      )}
      {failure !== undefined && <Failure failure={failure} />}
      {redriven !== undefined && <Redrive topic={topic} view={redriven} onClose={() => setRedriven(undefined)} />}
    </>
  );
}

function save(name: string, parts: Blob[]): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), KEPT_MS);
}
