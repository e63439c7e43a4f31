/** Upgrades and downgrades the feature levels of a cluster (KIP-584, KIP-778). */
import { UpgradeType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { UPDATE_FEATURES } from '../../../protocol/schema/57-update-features.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { listFeatures } from '../../client/resources/features.ts';
import { retry } from '../../common/async/retry.ts';
import { newPlan } from '../changes/change.ts';

const LOSS = 'Upgrades are often irreversible, and a downgrade can break clients that use the feature.';

const UPGRADE_TYPES = {
  upgrade: UpgradeType.UPGRADE,
  downgrade: UpgradeType.SAFE_DOWNGRADE,
  'unsafe-downgrade': UpgradeType.UNSAFE_DOWNGRADE,
};

/**
 * How long to wait for all voters to report their directory IDs to a new active controller. They do so after
 * `controller.quorum.fetch.timeout.ms` (2 seconds by default).
 */
const VOTERS_TIMEOUT_MS = 15_000;
const VOTERS_POLL_MS = 250;
/**
 * Part of the error message with which the controller rejects `kraft.version` 1 until all voters have reported their
 * directory IDs. The text has to be matched because, as in Kafka, no error code identifies this failure as transient.
 */
const VOTERS_UNKNOWN = 'not all of the voters support it';

interface FeatureRequest {
  readonly direction: keyof typeof UPGRADE_TYPES;
  /**
   * The feature levels of the target release. An upgrade skips any feature whose current level is higher, and a
   * downgrade skips any feature whose current level is lower.
   */
  readonly release?: ReadonlyMap<string, number> | undefined;
  /** The target levels of individual features, by feature name. They take precedence over the levels in `release`. */
  readonly levels: ReadonlyMap<string, number>;
}

/**
 * The controller validates the changes of feature levels, even for a preview, and since Kafka 4.0
 * applies them atomically. Rejects with INVALID_UPDATE_VERSION if they are invalid. A `kraft.version` upgrade waits
 * briefly for the voters to report their directory IDs.
 */
export async function prepareFeatureChange(cluster: Cluster, { direction, release, levels }: FeatureRequest) {
  const { features } = await listFeatures(cluster);
  const levelOf = (name: string): number => features.find(({ feature }) => feature === name)?.level ?? 0;
  for (const name of levels.keys()) {
    if (features.some(({ feature }) => feature === name)) continue;
    const known = features.map(({ feature }) => feature).join(', ');
    throw new KafkaError('INVALID_UPDATE_VERSION', `unknown feature ${name}; supported features: ${known}`);
  }
  const sign = direction === 'upgrade' ? 1 : -1;
  const ofRelease = [...(release ?? [])].filter(([name, level]) => sign * (level - levelOf(name)) > 0);
  const changes = [...new Map([...ofRelease, ...levels])]
    .map(([feature, to]) => ({ feature, from: levelOf(feature), to }))
    .filter(({ from, to }) => from !== to);

  const upgradeType = UPGRADE_TYPES[direction];
  const featureUpdates = changes.map(({ feature, to }) => ({ feature, maxVersionLevel: to, upgradeType }));
  const update = async (cluster: Cluster, validateOnly: boolean): Promise<void> => {
    if (changes.length === 0) return;
    const body = { timeoutMs: cluster.config.requestTimeoutMs, featureUpdates, validateOnly };
    const response = await (await cluster.any()).send(UPDATE_FEATURES, body);
    for (const result of [response, ...response.results]) throwIfFailed(result, 'the feature update');
  };
  const steps = changes.map(({ feature, from, to }) => `${feature}: ${from} → ${to}`);
  const plan = newPlan({ scope: changes, steps, losses: changes.length > 0 ? [LOSS] : [] });
  return {
    async preview() {
      await whenVotersAreKnown(cluster, () => update(cluster, true));
      return { features: changes, plan, changed: false };
    },
    async apply(cluster: Cluster) {
      await whenVotersAreKnown(cluster, () => update(cluster, false));
      return { features: changes, changed: changes.length > 0 };
    },
  };
}

function whenVotersAreKnown(cluster: Cluster, update: () => Promise<void>): Promise<void> {
  const { clock } = cluster.ports;
  const attempt = () => cluster.retrying(update);
  const endMs = clock.monotonic() + VOTERS_TIMEOUT_MS;
  return retry(clock, attempt, (cause) => {
    if (!(cause instanceof KafkaError && cause.message.includes(VOTERS_UNKNOWN))) throw cause;
    if (clock.monotonic() >= endMs) {
      const advice = 'All voters must be running; `samsa cluster controllers` shows them.';
      throw new KafkaError(cause.error, `${cause.message}. ${advice}`, { cause });
    }
    return VOTERS_POLL_MS;
  });
}
