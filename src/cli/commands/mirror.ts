/**
 * `samsa mirror`: copies topics from another cluster, preserving their offsets, and promotes the copies to writable
 * topics.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { type MirrorDefinition, sourceConfig } from '../../admin/mirror/definition.ts';
import { describeMirrors, type MirrorStatus } from '../../admin/mirror/mirror-status.ts';
import * as mirrors from '../../admin/mirror/mirrors.ts';
import { Cluster } from '../../client/cluster.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand } from '../../common/text/wording.ts';
import { UsageError } from './arguments.ts';
import { portableProperties } from './client-properties.ts';
import { rateOf } from './cluster/balance.ts';
import { printNotCopied } from './not-copied.ts';
import type { Output } from './output.ts';
import type { Session } from './session.ts';

interface StartFlags {
  readonly from: string;
  readonly fromConfig?: string;
  readonly topics?: readonly string[];
  readonly excludeTopics?: readonly string[];
  readonly throttle?: string;
  readonly acls: boolean;
  readonly allAcls?: boolean;
  readonly schemas: boolean;
  readonly schemasTopic?: string;
  readonly check: boolean;
  readonly dryRun?: boolean;
}

export async function startMirror({ cluster, output }: Session, name: string, flags: StartFlags): Promise<void> {
  const { from, fromConfig, throttle, dryRun = false } = flags;
  const patterns = (lists: readonly string[] = []) => lists.flatMap((list) => list.split(','));
  const definition: MirrorDefinition = {
    properties: { ...Object.fromEntries(await portableProperties(fromConfig)), 'bootstrap.servers': from },
    topics: patterns(flags.topics),
    excludedTopics: patterns(flags.excludeTopics),
    acls: !flags.acls ? 'none' : flags.allAcls === true ? 'all' : 'mirrored',
    schemasTopic: flags.schemas ? (flags.schemasTopic ?? SCHEMAS_TOPIC) : null,
    bytesPerSecond: throttle === undefined ? null : rateOf({ throttle }),
  };
  const source = flags.check ? new Cluster(sourceConfig(definition), cluster.ports) : undefined;
  const { topics, warnings, notCopied } = await mirrors
    .startMirror(cluster, name, definition, { source, dryRun })
    .finally(() => source?.close());
  const rows = topics?.map(({ name: topic, partitions }) => ({ topic, partitions })) ?? null;
  output.json({ mirror: name, source: from, topics: rows, warnings, notCopied, dryRun });
  if (output.isJson) return;
  if (rows?.length === 0) output.line('no topics in the source cluster match yet');
  else if (rows !== null) output.table(rows, ['topic', 'partitions']);
  for (const text of warnings) output.finding({ status: 'warning', text });
  output.line(
    dryRun
      ? `would start mirror ${name}`
      : `started mirror ${name}; follow it with \`${shellCommand`samsa mirror status ${name}`}\``,
  );
  printNotCopied(output, { notCopied });
}

export async function mirrorStatus({ cluster, output }: Session, name: string | undefined): Promise<void> {
  const all =
    name === undefined
      ? await describeMirrors(cluster, mirrors.REPORT_TIMEOUT_MS)
      : [await mirrors.describeMirror(cluster, name)];
  output.json(name === undefined ? all : all[0]);
  if (output.isJson) return;
  if (all.length === 0) output.line('there are no mirrors');
  for (const status of all) printStatus(output, status);
}

function printStatus(output: Output, status: MirrorStatus): void {
  const { name, source, state, lag, topics, problems, notes, waitingFor } = status;
  const from = source === null ? '' : ` from ${source}`;
  output.line(`mirror ${output.style('bold', name)}${from}: ${state}, lag ${lag ?? 'unknown'}`);
  output.table(
    topics.map((topic) => ({ ...topic })),
    ['topic', 'partitions', 'state', 'lag'],
  );
  for (const { state: topicState, problem } of topics) {
    if (problem === null) continue;
    if (topicState === 'failed') {
      const advice = 'Delete the topic here to mirror it from the start.';
      const commands = [suggest('Or keep it, and end the mirror', shellCommand`samsa mirror promote ${name} --force`)];
      output.finding({ status: 'problem', text: problem, advice, commands });
    } else {
      output.finding({ status: 'warning', text: problem });
    }
  }
  for (const text of [...problems, ...topics.flatMap(({ missed }) => missed ?? []), ...notes]) {
    output.finding({ status: 'warning', text });
  }
  if (waitingFor !== null) output.line(`the promotion is waiting for ${waitingFor}`);
}

export async function stopMirror(
  { cluster, output }: Session,
  name: string,
  flags: { dryRun?: boolean },
): Promise<void> {
  const { dryRun = false } = flags;
  const { topics } = await mirrors.stopMirror(cluster, name, { dryRun });
  output.json({ mirror: name, topics: topics.map(({ topic }) => topic), dryRun });
  output.line(
    `${dryRun ? 'would stop' : 'stopped'} mirror ${name}, leaving ${count(topics.length, 'read-only topic')}`,
  );
}

interface PromoteFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly timeout?: number;
  readonly idle?: number;
}

export async function promoteMirror(session: Session, name: string, flags: PromoteFlags): Promise<void> {
  const { cluster, output, stderr, progress: bar } = session;
  const { force = false, dryRun = false, timeout } = flags;
  if (timeout === 0) throw new UsageError('--timeout must be at least 1 second');

  const late = new AbortController();
  const signal = AbortSignal.any([session.signal(), late.signal]);
  if (dryRun && !output.isJson) printStatus(output, await mirrors.describeMirror(cluster, name));

  const reported = new Set<string>();
  let mostLag = 0;
  let warnings: readonly string[] = [];
  const onProgress = ({ lag, waitingFor, topics, problems, notes }: MirrorStatus): void => {
    // Keep every note, because a status has none while the coordinator restarts, or once the promotion is decided.
    warnings = [...new Set([...warnings, ...notes])];
    if (dryRun) return;

    const stalled = topics.find(({ problem }) => problem !== null)?.problem ?? null;
    for (const line of [...notes, stalled, problems[0] ?? (waitingFor && `waiting for ${waitingFor}`)]) {
      if (line === null || reported.has(line)) continue;
      reported.add(line);
      stderr.write(`${line}\n`);
    }

    mostLag = Math.max(mostLag, lag ?? 0);
    if (lag !== null) bar.update({ label: 'catching up', done: mostLag - lag, total: mostLag });
  };

  const timer = timeout === undefined ? undefined : cluster.ports.clock.after(1000 * timeout, () => late.abort());
  try {
    const idleMs = flags.idle === undefined ? undefined : 1000 * flags.idle;
    const { topics, copied, notCopied } = await mirrors
      .promoteMirror(cluster, name, { force, idleMs, dryRun, signal, onProgress })
      .finally(() => bar.clear());

    output.json({ mirror: name, topics, copied, warnings, notCopied, dryRun });
    output.line(
      `${dryRun ? 'would promote' : 'promoted'} mirror ${name}, making ${count(topics.length, 'topic')} writable`,
    );
    if (copied !== null) {
      const { groups, acls, subjects, delayedMessages } = copied;
      const counts = [count(groups, 'group'), count(acls, 'ACL'), count(subjects, 'schema subject')];
      output.line(`also copied: ${counts.join(', ')}, ${count(delayedMessages, 'delayed message')}`);
    }
    printNotCopied(output, { notCopied });
  } catch (cause) {
    if (!signal.aborted) throw cause;
    const advice = `Check it with \`${shellCommand`samsa mirror status ${name}`}\`, or use --force if the source is gone`;
    throw new KafkaError('REQUEST_TIMED_OUT', `stopped waiting for the promotion of mirror ${name}. ${advice}`, {
      cause,
    });
  } finally {
    timer?.cancel();
  }
}
