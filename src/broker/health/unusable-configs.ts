/** Reports the stored configs and quotas that this broker cannot use, each with the command that repairs it. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { truncated } from '../../../protocol/samsa/schema/define.ts';
import { withoutOverlong } from '../../../protocol/samsa/schema/suggested-commands.ts';
import { offSwitch } from '../../common/config/safeguards.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand } from '../../common/text/wording.ts';
import { checkStoredConfigs, type UnusableConfig } from '../config/stored-configs.ts';
import { unusableQuotaReason } from '../metadata/control/client-quota-control.ts';
import { configResource, type MetadataImage } from '../metadata/image/image.ts';

interface Sources {
  readonly config: { readonly nodeId: number };
  readonly metadata: { image(): MetadataImage };
  readonly view: {
    conflicts(resourceName: string): readonly UnusableConfig[];
    correctedTopics(): readonly { readonly topic: string; readonly corrections: ReadonlyMap<string, string> }[];
  };
}

const MAX_FINDINGS = 20;

/** The resource types as `samsa config` names them. */
const TYPE_NAMES: Readonly<Record<number, string>> = {
  [ConfigResourceType.TOPIC]: 'topic',
  [ConfigResourceType.BROKER]: 'broker',
  [ConfigResourceType.CLIENT_METRICS]: 'client-metrics',
  [ConfigResourceType.GROUP]: 'group',
};

export function unusableConfigFindings(sources: Sources): Finding[] {
  const findings = allFindings(sources);
  const shown = findings.slice(0, MAX_FINDINGS).map((finding) => ({ ...finding, text: truncated(finding.text) }));
  if (shown.length === findings.length) return shown;
  const text = `${count(findings.length - shown.length, 'more stored config')} cannot be used`;
  return [...shown, { status: 'warning', text, advice: 'Repair those that are listed, and check again.' }];
}

/** The message omits names and values, because `/health` is unauthenticated. */
export function unusableConfigProblems(sources: Sources): string[] {
  const { length } = allFindings(sources);
  return length === 0 ? [] : [`${count(length, 'stored config')} cannot be used: run samsa cluster for details`];
}

function allFindings(sources: Sources): Finding[] {
  return [...systemTopicFindings(sources), ...configFindings(sources), ...quotaFindings(sources)];
}

function systemTopicFindings({ view }: Sources): Finding[] {
  return view.correctedTopics().map(({ topic, corrections }) => {
    const settings = Array.from(corrections, ([key, value]) => `${key}=${value}`);
    return {
      status: 'problem',
      text: `the configs of the system topic ${topic} would delete its contents, so Samsa applies ${settings.join(' and ')} instead`,
      advice: `Correct them, because Apache Kafka would apply them; ${offSwitch('system-topics')}.`,
      commands: [suggest('Store the right values', shellCommand`samsa config set topic ${topic} ${settings}`)],
      topics: [topic],
    };
  });
}

function* configFindings({ config: { nodeId }, metadata, view }: Sources): Iterable<Finding> {
  for (const [resource, stored] of metadata.image().configsByResource) {
    const { type, name } = configResource(resource);
    const isOfBroker = type === ConfigResourceType.BROKER;
    // Every other broker reports its own configs.
    if (isOfBroker && name !== '' && name !== String(nodeId)) continue;

    const { unusable } = checkStoredConfigs(type, name, stored);
    for (const config of isOfBroker ? [...unusable, ...view.conflicts(name)] : unusable) {
      yield configFinding(type, name, config);
    }
  }
}

function configFinding(type: number, resourceName: string, { key, reason, substitute }: UnusableConfig): Finding {
  const kind = TYPE_NAMES[type]!;
  const name = type === ConfigResourceType.BROKER && resourceName === '' ? 'default' : resourceName;

  let effect = 'it is ignored';
  if (substitute !== undefined) effect = `${key}=${substitute || '(empty)'} applies instead`;
  if (type === ConfigResourceType.CLIENT_METRICS) effect = 'the subscription is ignored';

  const set = suggest('Set a valid value', shellCommand`samsa config set ${kind} ${name} ${key}=VALUE`);
  const unset = suggest('Or remove it', shellCommand`samsa config unset ${kind} ${name} ${key}`);
  // A substitute stands in for a default that could delete records, and removing the key would apply that default.
  const commands = substitute === undefined ? [set, unset] : [set];
  return {
    status: 'warning',
    text: `the stored ${key} of ${kind} ${name} cannot be used, so ${effect}: ${reason}`,
    advice: 'Correct the stored config.',
    commands: withoutOverlong(commands),
    ...(type === ConfigResourceType.TOPIC && { topics: [name] }),
  };
}

function* quotaFindings({ metadata }: Sources): Iterable<Finding> {
  for (const { entity, values } of metadata.image().clientQuotas.values()) {
    for (const [key, value] of values) {
      const reason = unusableQuotaReason(entity, key, value);
      if (reason === undefined) continue;

      const owner = Array.from(entity, ([type, name]) => `${type} ${name ?? 'default'}`).join(' and ');
      const flags = Array.from(entity, ([type, name]) => shellCommand`--${type} ${name ?? 'default'}`);
      const remove = suggest('Remove the quota', shellCommand`samsa user quota ${flags} ${key}=`);
      yield {
        status: 'warning',
        text: `the stored quota ${key}=${value} of ${owner} cannot be used, so it is ignored: ${reason}`,
        advice: 'Set a valid value, or remove it.',
        commands: withoutOverlong([remove]),
      };
    }
  }
}
