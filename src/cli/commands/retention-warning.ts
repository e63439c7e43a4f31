/** Warns about an import whose records the broker accepts, but deletes at its next retention check. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { requestError } from '../../client/errors.ts';
import type { Message } from '../../client/messages.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { roughly } from '../../common/config/units.ts';
import type { Session } from './session.ts';

type Check = (messages: readonly Message[], lineNumbers: readonly number[]) => Promise<void>;

/** Returns a function that warns about the first message that is older than the topic's retention. */
export function retentionWarning(session: Session, topic: string): Check {
  let retentionMs: number | undefined;
  let hasWarned = false;
  return async (messages, lineNumbers) => {
    if (hasWarned || messages.every(({ timestamp }) => timestamp === undefined)) return;

    retentionMs ??= await retentionMsOf(session, topic);
    const expiredBeforeMs = session.cluster.ports.clock.now() - retentionMs;
    const at = messages.findIndex(
      ({ timestamp = -1 }) => Number(timestamp) >= 0 && Number(timestamp) < expiredBeforeMs,
    );
    if (at < 0) return;

    hasWarned = true;
    session.stderr.write(
      `samsa: warning: line ${lineNumbers[at]} is older than the retention of ${topic} (${roughly(retentionMs, 'ms')}), ` +
        'so such messages may be deleted within minutes. To keep them, raise retention.ms, or remove "timestamp" from the input.\n',
    );
  };
}

/** Returns infinity if the producer's timestamps never cause a deletion, or if the topic's config is unavailable. */
async function retentionMsOf({ cluster }: Session, topic: string): Promise<number> {
  const resource = { type: ConfigResourceType.TOPIC, name: topic };
  const keys = ['retention.ms', 'cleanup.policy', 'message.timestamp.type'];
  // A producer need not have the permission to describe configs.
  const configs = await cluster.retrying(() => describeConfigs(cluster, resource, { keys })).catch(requestError);
  if (!Array.isArray(configs)) return Number.POSITIVE_INFINITY;

  const [retention, policy, timestampType] = keys.map((key) => configs.find(({ name }) => name === key)?.value);
  const retentionMs = Number(retention ?? -1);
  const expires = retentionMs >= 0 && policy?.includes('delete') === true && timestampType !== 'LogAppendTime';
  return expires ? retentionMs : Number.POSITIVE_INFINITY;
}
