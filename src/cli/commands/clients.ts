/** `samsa clients` and `samsa trace`: who is connected, and what they request. */
import type { PartitionSummary, TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { samsaApis } from '../../../protocol/samsa/schema/requests.ts';
import { apis } from '../../../protocol/schema/requests.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { connectedClients, readTrace } from '../../client/samsa/diagnostics.ts';
import { sleep } from '../../common/async/sleep.ts';
import { plainValue } from '../../common/config/units.ts';
import { printableLine } from '../../common/platform/printable.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import { UsageError } from './arguments.ts';
import type { Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

const POLL_MS = 250;
const MAX_PARTITIONS_SHOWN = 4;

export async function listClients({ cluster, output }: Session): Promise<void> {
  const all = await connectedClients(cluster);
  // Leave out Samsa's own commands, including this one, unless they produce or consume.
  const clients = all.filter(
    ({ library, produces, consumes }) => !library?.startsWith('samsa ') || produces.length + consumes.length > 0,
  );
  output.json(clients);
  if (output.isJson) return;
  if (clients.length === 0) {
    output.line('no clients are connected');
    return;
  }
  const rows = clients.map(({ clientId, produces, consumes, groups, requestsPerSecond, errors, ...rest }) => ({
    ...rest,
    client: clientId,
    produces: produces.join() || null,
    consumes: consumes.join() || null,
    groups: groups.join() || null,
    'requests/s': requestsPerSecond,
    errors: errors.map(({ api, error, count }) => `${api} ${error} ×${count}`).join(', ') || null,
  }));
  const columns = ['client', 'library', 'principal', 'host', 'connections', 'produces', 'consumes', 'groups'];
  output.table(rows, [...columns, 'requests/s', 'errors']);
}

export interface TraceFlags {
  readonly client?: string;
  readonly topic?: string;
  readonly group?: string;
  readonly api?: string;
  readonly all?: boolean;
  readonly verbose?: boolean;
  readonly count?: number;
  readonly duration: string;
}

export async function trace({ cluster, output, stderr, printSignal }: Session, flags: TraceFlags): Promise<void> {
  const { client: clientId, topic, group: groupId, api, count = Number.POSITIVE_INFINITY } = flags;
  const names = [...apis, ...samsaApis].map(({ request }) => request.name.replace(/Request$/, ''));
  if (api !== undefined && !names.some((name) => name.toLowerCase() === api.toLowerCase())) {
    throw new UsageError(`there is no API ${api}.${didYouMean(api, names)}`);
  }
  const durationMs = Number(plainValue('duration.ms', flags.duration));
  if (!(durationMs > 0)) throw new UsageError(`'${flags.duration}' is not a duration, such as 30s or 5m`);
  const filter = { clientId, topic, groupId, api, skipsIdle: flags.all !== true && !/heartbeat/i.test(api ?? '') };
  const { clock } = cluster.ports;
  const signal = printSignal();
  const endMs = clock.monotonic() + durationMs;
  let { cursor } = await readTrace(cluster, filter);
  stderr.write(`samsa: tracing for ${flags.duration}; press Ctrl-C to stop\n`);
  for (let printed = 0; printed < count && clock.monotonic() < endMs;) {
    try {
      await sleep(clock, POLL_MS, signal);
    } catch (failure) {
      // Ctrl-C is the usual way to end a trace, unless it waits for a number of requests.
      if (flags.count !== undefined && isInterrupted(signal)) throw failure;
      return;
    }

    const page = await readTrace(cluster, filter, cursor);
    cursor = page.cursor;
    if (page.hasGaps) stderr.write('samsa: some requests were left out; narrow the trace with a filter\n');
    for (const request of page.requests.slice(0, count - printed)) {
      const lines = output.isJson ? [JSON.stringify(request)] : linesOf(request, flags.verbose === true);
      if (!(await output.raw(`${lines.map(printableLine).join('\n')}\n`))) return;
      printed++;
    }
  }
}

function linesOf(traced: TracedRequest, withBodies: boolean): string[] {
  const { timestampMs, nodeId, client, api, apiVersion, groupId, transactionalId, topics, partitions } = traced;
  const hidden = partitions.length - MAX_PARTITIONS_SHOWN;
  const parts = [
    new Date(timestampMs).toISOString().slice(11, -1),
    `broker ${nodeId}`,
    client.clientId || '-',
    `${api} v${apiVersion}`,
    groupId !== null && `group ${groupId}`,
    transactionalId !== null && `transaction ${transactionalId}`,
    traced.committed !== undefined && (traced.committed ? 'commit' : 'abort'),
    partitions.length === 0 && topics.slice(0, MAX_PARTITIONS_SHOWN).join(', '),
    partitions
      .toSorted((a, b) => b.bytes - a.bytes)
      .slice(0, MAX_PARTITIONS_SHOWN)
      .map(partitionText)
      .join(', '),
    hidden > 0 && `and ${hidden} more`,
    `→ ${traced.error ?? (traced.outcome === 'closed' ? 'connection closed' : 'ok')} in ${traced.durationMs} ms`,
  ];
  const bodies = (['request', 'response'] as const).flatMap((name) =>
    withBodies && traced[name] !== null ? [`  ${name} ${JSON.stringify(traced[name])}`] : [],
  );
  return [parts.filter(Boolean).join('  '), ...bodies];
}

function partitionText(partition: PartitionSummary): string {
  const { offset, records, bytes } = partition;
  const size = records > 0 ? ` (${records} record${records === 1 ? '' : 's'})` : bytes > 0 ? ` (${bytes} bytes)` : '';
  return `${partitionName(partition)}${offset === null ? '' : `@${offset}`}${size}`;
}
