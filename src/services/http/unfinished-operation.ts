/** The record of a running operation, from which a restarted broker learns that it was interrupted (ADR 0063). */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import type { Settings } from '../../common/config/settings.ts';
import { parseUntrustedJson } from '../../common/json/untrusted-json.ts';
import { suggest } from '../../common/text/advice.ts';
import { abridged, shellCommand } from '../../common/text/wording.ts';
import type { FromSchema } from '../records/json/from-schema.ts';
import type { operation } from './open-api/operations.ts';

const KEY = 'samsa.unfinished.operation';
/** The controller rejects config values of more than 32,767 characters, which a long list of partitions can have. */
const MAX_LENGTH = 30_000;
const MAX_TITLE_LENGTH = 200;
const TIMEOUT_MS = 10_000;
/** Whoever may alter configs can write the record, and must not make an administrator's console send other requests. */
const OPERATION_ROUTES = /^(PATCH \/topics|POST \/cluster\/(balance|moves|nodes\/\d+\/(removal|replacement)))$/;

export type UnfinishedOperation = Pick<FromSchema<typeof operation>, 'title' | 'startedMs' | 'request'>;

/** Stores the record in the broker's dynamic configs, or removes it if `unfinished` is null. */
export function storeUnfinished(
  cluster: Cluster,
  nodeId: number,
  unfinished: UnfinishedOperation | null,
): Promise<void> {
  const value = unfinished && textOf(unfinished);
  const change = { name: KEY, value, configOperation: value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET };
  const broker = { type: ConfigResourceType.BROKER, name: String(nodeId) };
  return cluster.retrying(() => alterConfigs(cluster, broker, [change]), TIMEOUT_MS);
}

function textOf({ title, startedMs, request }: UnfinishedOperation): string {
  const summary = { title: abridged(title, MAX_TITLE_LENGTH), startedMs };
  const text = JSON.stringify({ ...summary, request });
  return Buffer.byteLength(text) <= MAX_LENGTH ? text : JSON.stringify(summary);
}

/** Returns null if there is no record, or if it is not one that `storeUnfinished` wrote. */
export function unfinishedIn(settings: Settings): UnfinishedOperation | null {
  try {
    const { title, startedMs, request } = Object(parseUntrustedJson(settings.text(KEY) ?? '{}'));
    if (typeof title !== 'string' || !Number.isSafeInteger(startedMs)) return null;

    const { method, path, body } = request ?? {};
    const isRepeatable = OPERATION_ROUTES.test(`${method} ${path}`) && typeof body === 'object' && body !== null;
    return { title, startedMs, request: isRepeatable ? { method: String(method), path: String(path), body } : null };
  } catch {
    return null;
  }
}

export function interruptionFinding(nodeId: number, { title }: UnfinishedOperation): Finding {
  return {
    status: 'warning',
    text: `an operation was interrupted when broker ${nodeId} stopped: ${title}`,
    advice: `Finish it in the console of broker ${nodeId}, under Cluster → Operations.`,
    commands: [suggest('If it is no longer needed', shellCommand`samsa config unset broker ${nodeId} ${KEY}`)],
  };
}
