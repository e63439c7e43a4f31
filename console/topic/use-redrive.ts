import { useEffect, useId, useMemo, useRef, useState } from 'react';
import { isPlanChanged } from '../api/plans.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import type { View } from './message-list.ts';
import { countMatches } from './redrive-plan.ts';
import { type RedriveChoices, RedriveRun } from './redrive-run.ts';

/** Counts the matches of a view, and ties their redrive to the lifetime of the dialog. */
export function useRedrive(topic: string, view: View, onClose: () => void) {
  const [status, setStatus] = useState('Counting');
  /** The final report, if it has warnings. Unlike a notice, it stays until the user closes it. */
  const [summary, setSummary] = useState<string>();
  // The key is unique, so that the cached matches of another search can never be sent.
  const {
    data: matches,
    failure,
    reload,
  } = useLoaded(useId(), (signal) => countMatches(topic, view, signal, setStatus));
  const run = useMemo(() => matches && new RedriveRun(matches), [matches]);
  const isOpen = useRef(true);
  useEffect(() => {
    isOpen.current = true;
    return () => {
      isOpen.current = false;
      run?.stop('You left the page.');
    };
  }, [run]);

  const send = async (choices: RedriveChoices): Promise<void> => {
    const warn = (event: Event): void => event.preventDefault();
    addEventListener('beforeunload', warn);
    try {
      const { sentence, warnings } = await inOneTab(choices.history.key, () => run!.send(choices, setStatus));
      if (warnings.length > 0) {
        setSummary(`${sentence}. ${warnings.join(' ')}`);
      } else {
        notify(sentence);
        onClose();
      }
    } catch (stopped) {
      // The dialog, which would show the error, is gone if the user has navigated away.
      if (!isOpen.current && stopped instanceof Error) notify(stopped.message);
      if (!(stopped instanceof Error) || !isPlanChanged(stopped.cause)) throw stopped;
      reload();
      throw new Error(`${stopped.message} Check the new count.`, { cause: stopped });
    } finally {
      removeEventListener('beforeunload', warn);
    }
  };
  const cancel = (): void => (run?.isSending ? run.stop('You cancelled it.') : onClose());

  return { matches, failure, run, status, summary, send, cancel };
}

/** Browsers have locks only on HTTPS and localhost. Elsewhere, a redrive notices another tab at its next page. */
async function inOneTab<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  if (!isSecureContext) return work();
  return navigator.locks.request(name, { ifAvailable: true }, (lock) => {
    if (lock === null) {
      throw new Error('Another tab is sending records between these topics. Wait until it has finished.');
    }
    return work();
  });
}
