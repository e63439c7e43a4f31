/** Tests feature upgrades. Scenarios and messages are from Kafka's `FeatureControlManager`. */
import { expect, it } from 'vitest';
import { ConfigResourceType, UpgradeType } from '../../../../protocol/constants.ts';
import { RecordWriter } from '../../../../src/broker/metadata/control/decision.ts';
import { updateFeatures } from '../../../../src/broker/metadata/control/feature-control.ts';
import { ELR_VERSION, METADATA_VERSION, supportedFeatures } from '../../../../src/broker/metadata/features.ts';
import { TestCluster, uuid } from './test-cluster.ts';

const OLD = 30;
const NEW = 33;
const STATIC_QUORUM = { nodeId: 1, kraftVersion: 0, voterIds: [1, 2], minInsyncReplicas: 1 };

function supporting(maxSupportedVersion: number) {
  return supportedFeatures.map((each) => (each.name === METADATA_VERSION ? { ...each, maxSupportedVersion } : each));
}

/**
 * Returns the reason why controller 1 rejects the upgrade, given the maximum feature level that each controller
 * supports.
 */
function refusal(controllers: Record<string, number>, broker = NEW): string | undefined {
  const cluster = new TestCluster({ features: { [METADATA_VERSION]: OLD } });
  cluster.register(5, { features: supporting(broker) });
  const writer = new RecordWriter(cluster.state);
  const records = Object.entries(controllers).map(([id, level]) =>
    writer.write('RegisterControllerRecord', {
      controllerId: Number(id),
      incarnationId: uuid('I', Number(id)),
      zkMigrationReady: false,
      endPoints: [],
      features: supporting(level),
    }),
  );
  cluster.apply({ records, response: null });
  const updates = [{ feature: METADATA_VERSION, level: NEW, upgradeType: UpgradeType.UPGRADE }];
  try {
    updateFeatures(cluster.state, STATIC_QUORUM, { updates, validateOnly: false });
    return undefined;
  } catch (failure) {
    return String(failure).replace(/.*metadata\.version to level \d+: (.*?)\. .*/, '$1');
  }
}

it.each([
  ['accepted if all nodes support it', { 1: NEW, 2: NEW }, NEW, undefined],
  ['rejected if a broker does not support it', { 1: NEW, 2: NEW }, OLD, 'broker 5 supports levels 7 to 30'],
  [
    'rejected if another controller does not support it',
    { 1: NEW, 2: OLD },
    NEW,
    'controller 2 supports levels 7 to 30',
  ],
  ['accepted if only the active controller’s registration is outdated', { 1: OLD, 2: NEW }, NEW, undefined],
  [
    'rejected if a voter has never registered',
    { 1: NEW },
    NEW,
    'the levels that controller 2 supports are unknown until it registers',
  ],
])('a feature upgrade is %s', (_, controllers, broker, reason) => expect(refusal(controllers, broker)).toBe(reason));

it('enabling eligible leader replicas sets min.insync.replicas for the cluster and removes broker overrides', () => {
  const cluster = new TestCluster({ features: { [ELR_VERSION]: 0 } });
  cluster.start(1);
  cluster.alterConfig('1', 'min.insync.replicas', '3');

  const context = { ...STATIC_QUORUM, voterIds: [1], minInsyncReplicas: 2 };
  const updates = [{ feature: ELR_VERSION, level: 1, upgradeType: UpgradeType.UPGRADE }];
  cluster.apply(updateFeatures(cluster.state, context, { updates, validateOnly: false }));
  const minIsr = (name: string) => cluster.state.configs(ConfigResourceType.BROKER, name).get('min.insync.replicas');
  expect([minIsr(''), minIsr('1')]).toEqual(['2', undefined]);
});
