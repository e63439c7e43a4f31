/** Stops an import whose records the broker would accept, and then delete at its next retention check. */
import type { Cluster } from '../../client/cluster.ts';
import { requestError } from '../../client/errors.ts';
import type { Message } from '../../client/messages.ts';
import { DEFAULT_RETENTION_MS, maxRecordAgeMs } from '../../client/resources/retention.ts';
import { roughly } from '../../common/config/units.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { UsageError } from './arguments.ts';

type Check = (messages: readonly Message[], lineOf: (index: number) => number) => Promise<void>;

/** Returns a function that throws `UsageError` for the first message that is older than the topic's retention. */
export function retentionCheck(cluster: Cluster, topic: string): Check {
  let known: Promise<number | Error> | undefined;
  return async (messages, lineOf) => {
    if (messages.every(({ timestamp }) => timestamp === undefined)) return;

    // A producer need not have the permission to describe configs.
    known ??= cluster.retrying(() => maxRecordAgeMs(cluster, topic)).catch(requestError);
    const found = await known;
    const maxAgeMs = typeof found === 'number' ? found : DEFAULT_RETENTION_MS;
    const expiredBeforeMs = cluster.ports.clock.now() - maxAgeMs;
    const at = messages.findIndex(
      ({ timestamp = -1 }) => Number(timestamp) >= 0 && Number(timestamp) < expiredBeforeMs,
    );
    if (at < 0) return;

    const old = `line ${lineOf(at)} is older than`;
    const age = roughly(maxAgeMs, 'ms');
    const restamp = 'Add --new-timestamps to send the records with the current time';
    if (typeof found !== 'number') {
      throw new UsageError(
        `${old} the default retention (${age}), and that of ${topic} is unknown: ${found.message}. ` +
          `${restamp}, or --allow-expired if the topic keeps them`,
      );
    }
    const keep = shellCommand`samsa config set topic ${topic} retention.ms=-1`;
    throw new UsageError(
      `${old} the retention of ${topic} (${age}), so it could be deleted within minutes. ` +
        `${restamp}, or keep their timestamps and first run \`${keep}\`. To send them anyway, add --allow-expired`,
    );
  };
}
