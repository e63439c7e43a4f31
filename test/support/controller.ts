/** Functions that change the metadata directly through a controller, bypassing the broker and its handlers. */
import { createAcls, deleteAcls } from '../../src/broker/metadata/control/acl-control.ts';
import { alterPartitions } from '../../src/broker/metadata/control/alter-partition.ts';
import { allocateProducerIds } from '../../src/broker/metadata/control/broker-control.ts';
import { alterClientQuotas } from '../../src/broker/metadata/control/client-quota-control.ts';
import { alterConfigs, incrementalAlterConfigs } from '../../src/broker/metadata/control/config-control.ts';
import type { Decision, DecisionPorts } from '../../src/broker/metadata/control/decision.ts';
import { assignReplicasToDirs } from '../../src/broker/metadata/control/directory-control.ts';
import { electLeaders } from '../../src/broker/metadata/control/leader-election.ts';
import { alterReassignments } from '../../src/broker/metadata/control/reassignment-control.ts';
import { resetMetadata } from '../../src/broker/metadata/control/reset-control.ts';
import { alterScramCredentials } from '../../src/broker/metadata/control/scram-control.ts';
import { createToken, expireToken, renewToken } from '../../src/broker/metadata/control/token-control.ts';
import { createPartitions, createTopics, deleteTopics } from '../../src/broker/metadata/control/topic-control.ts';
import type { MetadataImage } from '../../src/broker/metadata/image/image.ts';
import type { QuorumController } from '../../src/broker/metadata/quorum-controller.ts';

export function requestsTo(controller: QuorumController) {
  /**
   * Adapters that call a controller decision function with the platform dependencies (`DecisionPorts`) that it needs:
   * all of them, one, or none.
   */
  const withPorts =
    <A extends unknown[], T>(decide: (state: MetadataImage, ports: DecisionPorts, ...rest: A) => Decision<T>) =>
    (...rest: A) =>
      controller.write((state, ports) => decide(state, ports, ...rest));
  const withConfig =
    <A extends unknown[], T>(
      decide: (state: MetadataImage, config: DecisionPorts['config'], ...rest: A) => Decision<T>,
    ) =>
    (...rest: A) =>
      controller.write((state, { config }) => decide(state, config, ...rest));
  const alone =
    <A extends unknown[], T>(decide: (state: MetadataImage, ...rest: A) => Decision<T>) =>
    (...rest: A) =>
      controller.write((state) => decide(state, ...rest));
  return {
    createTopics: withPorts(createTopics),
    deleteTopics: alone(deleteTopics),
    createPartitions: withPorts(createPartitions),
    incrementalAlterConfigs: withConfig(incrementalAlterConfigs),
    alterConfigs: withConfig(alterConfigs),
    alterClientQuotas: alone(alterClientQuotas),
    alterScramCredentials: alone(alterScramCredentials),
    electLeaders: withConfig(electLeaders),
    alterReassignments: (request: Parameters<typeof alterReassignments>[2]) =>
      controller.write((state, { config }) => alterReassignments(state, config, request, () => true)),
    alterPartitions: (request: Parameters<typeof alterPartitions>[2]) =>
      controller.write((state, { config }) => alterPartitions(state, config, request, () => true)),
    createAcls: (acls: Parameters<typeof createAcls>[2]) =>
      controller.write((state, { random }) => createAcls(state, random, acls)),
    deleteAcls: alone(deleteAcls),
    createToken: withPorts(createToken),
    renewToken: withPorts(renewToken),
    expireToken: withPorts(expireToken),
    allocateProducerIds: alone(allocateProducerIds),
    assignReplicasToDirs: withConfig(assignReplicasToDirs),
    reset: withConfig(resetMetadata),
  };
}
