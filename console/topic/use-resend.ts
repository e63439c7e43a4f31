import { useMemo, useState } from 'react';
import { idOf, type Message } from '../api/messages.ts';
import { describeTopic } from '../api/topics.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { RedriveHistory, siteStorage } from './redrive-history.ts';

/** Makes "Send again" share the history of redrives, so that neither repeats the other without saying so. */
export function useResend(original: Message | undefined, targetId: string | undefined) {
  const { data: source } = useLoaded(
    `source ${original?.topic}`,
    async (signal) => original && describeTopic(original.topic, signal),
  );
  const [refusals, setRefusals] = useState(0);
  const read = () => (source && targetId ? new RedriveHistory(siteStorage(), source.topicId, targetId) : undefined);
  const isSent = (): boolean => original !== undefined && read()?.sent.has(idOf(original)) === true;
  // biome-ignore lint/correctness/useExhaustiveDependencies: the history is read again only after a refusal
  const wasSent = useMemo(isSent, [source, targetId, refusals]);

  return {
    isReady: original === undefined || (source !== undefined && targetId !== undefined),
    wasSent,
    /** Rejects once, without sending, if another tab has sent the message since the dialog showed `wasSent`. */
    async recorded<Result>(send: () => Promise<Result>): Promise<Result> {
      if (isSent() && !wasSent) {
        setRefusals(refusals + 1);
        throw new Error('Another tab has sent this record in the meantime, so it was not sent again.');
      }
      const result = await send();
      if (original !== undefined) read()?.save([original]);
      return result;
    },
  };
}
