/**
 * Scenarios for the quorum voter APIs, and for the requests that brokers and other controllers send to the controller.
 * They cover every API version and consist mostly of error cases.
 */
import type { ElementOf, EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import type { Ask, Target } from './target.ts';

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
/** A UUID that does not identify anything in the cluster. */
const UNUSED = 'AAAAAAAAAAAAAAAAAAAAyA';
const LOG = { topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] };

export async function quorum(broker: Target) {
  const { clusterId } = await broker.ask(null, 'DescribeCluster', 2, {});
  await voters(broker, clusterId);
  await voters({ ask: broker.askController, of: ' of a controller' }, clusterId);
  await peers(broker.askController, clusterId);
  await brokers(broker.askController, clusterId);
  await envelopes(broker.askController);
}

async function described(ask: Ask) {
  const { topics, nodes } = await ask(null, 'DescribeQuorum', 2, { topics: [LOG] });
  const { leaderEpoch, currentVoters } = topics[0]!.partitions[0]!;
  return { leaderEpoch, directoryId: currentVoters[0]!.replicaDirectoryId, nodes };
}

async function voters({ ask, of = '' }: { ask: Ask; of?: string }, clusterId: string) {
  const { directoryId } = await described(ask);
  for (const version of [0, 1, 2]) await ask(`quorum${of}`, 'DescribeQuorum', version, { topics: [LOG] });
  for (const topics of [
    [],
    [{ topicName: 'orders', partitions: [{ partitionIndex: 0 }] }],
    [{ ...LOG, partitions: [{ partitionIndex: 1 }] }],
  ]) {
    await ask(`quorum of ${JSON.stringify(topics)}${of}`, 'DescribeQuorum', 2, { topics });
  }
  const remove = (what: string, more?: RequestOf<'RemoveRaftVoter'>) =>
    ask(`remove voter: ${what}${of}`, 'RemoveRaftVoter', 0, {
      clusterId,
      voterId: 1,
      voterDirectoryId: directoryId,
      ...more,
    });
  await remove('with the wrong cluster ID', { clusterId: 'x' });
  await remove('unknown voter', { voterId: 2 });
  await remove('with another directory', { voterDirectoryId: UNUSED });
  await remove('with no directory', { voterDirectoryId: ZERO });
  await remove('with ID -1', { voterId: -1 });
  await remove('the only voter', {});
  await remove('unknown voter, null cluster ID', { clusterId: null, voterId: 3 });
  const add = (what: string, more: RequestOf<'AddRaftVoter'>, version = 1) =>
    ask(`add voter: ${what}${of}`, 'AddRaftVoter', version, {
      clusterId,
      timeoutMs: 1000,
      voterId: 2,
      voterDirectoryId: UNUSED,
      listeners: [{ name: 'CONTROLLER', host: '127.0.0.1', port: 1 }],
      ...more,
    });
  for (const version of [0, 1]) {
    await add('with the wrong cluster ID', { clusterId: 'x' }, version);
    await add('null cluster ID, no directory', { clusterId: null, voterDirectoryId: ZERO }, version);
    await add('with ID -1', { voterId: -1 }, version);
    await add('existing voter', { voterId: 1, voterDirectoryId: directoryId }, version);
    await add('existing voter with another directory', { voterId: 1 }, version);
    await add('without listeners', { listeners: [] }, version);
    await add('on another listener', { listeners: [{ name: 'ELSEWHERE', host: '127.0.0.1', port: 1 }] }, version);
  }
}

/**
 * Sends the requests that other controllers would send, except any that would make this controller give up its
 * leadership.
 */
async function peers(ask: Ask, clusterId: string) {
  const { leaderEpoch, directoryId } = await described(ask);
  const ofLog = <T>(partition: T) => [
    { topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0, ...partition }] },
  ];
  const vote = (
    what: string,
    partition: ElementOf<EntryOf<'Vote', 'topics'>['partitions']>,
    more: RequestOf<'Vote'> = {},
    version = 2,
  ) =>
    ask(`vote ${what}`, 'Vote', version, {
      clusterId,
      voterId: 1,
      topics: ofLog({
        replicaEpoch: leaderEpoch,
        replicaId: 2,
        replicaDirectoryId: UNUSED,
        voterDirectoryId: directoryId,
        lastOffsetEpoch: leaderEpoch,
        lastOffset: 0,
        preVote: false,
        ...partition,
      }),
      ...more,
    });
  for (const version of [0, 1, 2]) {
    await vote('with a stale epoch', { replicaEpoch: 0 }, {}, version);
    await vote('with the current epoch', {}, {}, version);
    await vote('with the wrong cluster ID', {}, { clusterId: 'x' }, version);
    await vote('with a negative epoch', { replicaEpoch: -1 }, {}, version);
    await vote('with a last offset epoch above its epoch', { lastOffsetEpoch: leaderEpoch + 5 }, {}, version);
    await vote('without topics', {}, { topics: [] }, version);
  }
  await vote('sent to the wrong voter ID', {}, { voterId: 7 });
  await vote('sent to the wrong directory ID', { voterDirectoryId: UNUSED });
  await vote('as a pre-vote', { preVote: true });
  await vote('as a pre-vote from replica -1', { preVote: true, replicaId: -1 });
  await vote('from the voter itself', { replicaId: 1, replicaDirectoryId: directoryId });

  for (const version of [0, 1]) {
    const begin = (
      what: string,
      partition: ElementOf<EntryOf<'BeginQuorumEpoch', 'topics'>['partitions']>,
      more: RequestOf<'BeginQuorumEpoch'> = {},
    ) =>
      ask(`begin epoch: ${what}`, 'BeginQuorumEpoch', version, {
        clusterId,
        voterId: 1,
        topics: ofLog({ voterDirectoryId: directoryId, leaderId: 1, leaderEpoch, ...partition }),
        leaderEndpoints: [{ name: 'CONTROLLER', host: '127.0.0.1', port: 1 }],
        ...more,
      });
    await begin('with the wrong cluster ID', {}, { clusterId: 'x' });
    await begin('with a stale epoch', { leaderEpoch: 0 });
    await begin('with leader -1', { leaderId: -1 });
    await begin('without topics', {}, { topics: [] });
    const end = (
      what: string,
      partition: ElementOf<EntryOf<'EndQuorumEpoch', 'topics'>['partitions']>,
      more: RequestOf<'EndQuorumEpoch'> = {},
    ) =>
      ask(`end epoch: ${what}`, 'EndQuorumEpoch', version, {
        clusterId,
        topics: ofLog({ leaderId: 1, leaderEpoch, ...partition }),
        leaderEndpoints: [{ name: 'CONTROLLER', host: '127.0.0.1', port: 1 }],
        ...more,
      });
    await end('with the wrong cluster ID', {}, { clusterId: 'x' });
    await end('with a stale epoch', { leaderEpoch: 0 });
    await end('without topics', {}, { topics: [] });
    const snapshot = (
      what: string,
      partition: ElementOf<EntryOf<'FetchSnapshot', 'topics'>['partitions']>,
      more: RequestOf<'FetchSnapshot'> = {},
    ) =>
      ask(`snapshot ${what}`, 'FetchSnapshot', version, {
        clusterId,
        replicaId: 2,
        maxBytes: 1000,
        topics: [
          {
            name: '__cluster_metadata',
            partitions: [
              {
                partition: 0,
                currentLeaderEpoch: leaderEpoch,
                snapshotId: { endOffset: 0, epoch: 0 },
                position: 0,
                ...partition,
              },
            ],
          },
        ],
        ...more,
      });
    await snapshot('with the wrong cluster ID', {}, { clusterId: 'x' });
    await snapshot('with a stale epoch', { currentLeaderEpoch: 0 });
    await snapshot('with a future epoch', { currentLeaderEpoch: leaderEpoch + 9 });
    await snapshot('that does not exist', { snapshotId: { endOffset: 7777, epoch: 1 } });
    await snapshot('at a negative position', { snapshotId: { endOffset: 7777, epoch: 1 }, position: -1 });
    // An empty request is not tested, because it crashes an Apache Kafka node.
    await snapshot(
      'of another topic',
      {},
      {
        topics: [
          {
            name: 'orders',
            partitions: [{ partition: 0, currentLeaderEpoch: 0, snapshotId: { endOffset: 0, epoch: 0 }, position: 0 }],
          },
        ],
      },
    );
  }

  const update = (what: string, more?: RequestOf<'UpdateRaftVoter'>) =>
    ask(`update voter: ${what}`, 'UpdateRaftVoter', 0, {
      clusterId,
      currentLeaderEpoch: leaderEpoch,
      voterId: 1,
      voterDirectoryId: directoryId,
      listeners: [{ name: 'CONTROLLER', host: '127.0.0.1', port: 1 }],
      kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
      ...more,
    });
  await update('with the wrong cluster ID', { clusterId: 'x' });
  await update('with a stale epoch', { currentLeaderEpoch: leaderEpoch - 1 });
  await update('with a future epoch', { currentLeaderEpoch: leaderEpoch + 9 });
  await update('unknown voter', { voterId: 2 });
  await update('with another directory', { voterDirectoryId: UNUSED });
  await update('with no directory', { voterDirectoryId: ZERO });
  await update('with ID -1', { voterId: -1 });
  await update('without listeners', { listeners: [] });
  await update('on another listener', { listeners: [{ name: 'ELSEWHERE', host: '127.0.0.1', port: 1 }] });
  await update('kraft.version too old', { kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 0 } });
  await update('kraft.version too new', { kRaftVersionFeature: { minSupportedVersion: 2, maxSupportedVersion: 3 } });
  await update('with a negative minimum version', {
    kRaftVersionFeature: { minSupportedVersion: -1, maxSupportedVersion: 1 },
  });
  await update('with an inverted version range', {
    kRaftVersionFeature: { minSupportedVersion: 1, maxSupportedVersion: 0 },
  });
}

/** A second broker registers, sends heartbeats and is unregistered. */
async function brokers(ask: Ask, clusterId: string) {
  const topics = [{ name: 'spread', numPartitions: 1, replicationFactor: 1 }];
  const { topics: created } = await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
  const { topicId } = created[0]!;
  const { supportedFeatures } = await ask(null, 'ApiVersions', 4, {
    clientSoftwareName: 'a',
    clientSoftwareVersion: '1',
  });
  const features = supportedFeatures.map(({ name, minVersion, maxVersion }) => ({
    name,
    minSupportedVersion: minVersion,
    maxSupportedVersion: maxVersion,
  }));
  const register = (what: string | null, more: RequestOf<'BrokerRegistration'>, version = 4) =>
    ask(what === null ? null : `registration: ${what}`, 'BrokerRegistration', version, {
      brokerId: 5,
      clusterId,
      incarnationId: UNUSED,
      listeners: [{ name: 'PLAINTEXT', host: 'h', port: 1, securityProtocol: 0 }],
      features,
      rack: null,
      logDirs: [UNUSED],
      ...more,
    });
  for (const version of [0, 1, 2, 3, 4]) {
    await register('with the wrong cluster ID', { clusterId: 'x' }, version);
    await register('with the ID of a live broker', { brokerId: 1 }, version);
    await register('with ID -1', { brokerId: -1 }, version);
    await register('without listeners', { brokerId: 6, listeners: [] }, version);
  }
  for (const version of [0, 1]) await register('without log dirs', { brokerId: 6 }, version);
  await register('with an unknown security protocol', {
    brokerId: 6,
    listeners: [{ name: 'PLAINTEXT', host: 'h', port: 1, securityProtocol: 9 }],
  });
  await register('in a rack', { brokerId: 6, rack: 'r', incarnationId: 'AAAAAAAAAAAAAAAAAAAAyB' });
  await ask('unregister a new broker', 'UnregisterBroker', 0, { brokerId: 6 });
  const { brokerEpoch } = await register(null, {});
  const { brokerEpoch: again } = await register(null, {});
  const heartbeat = (what: string, more: RequestOf<'BrokerHeartbeat'>, version = 2) =>
    ask(`heartbeat: ${what}`, 'BrokerHeartbeat', version, {
      brokerId: 5,
      brokerEpoch: again,
      currentMetadataOffset: 0,
      ...more,
    });
  for (const version of [0, 1, 2]) {
    await heartbeat('with a stale epoch', { brokerEpoch: brokerEpoch - 1 }, version);
    await heartbeat('with a future epoch', { brokerEpoch: again + 1000 }, version);
    await heartbeat('from an unknown broker', { brokerId: 9 }, version);
    await heartbeat('not caught up', { wantFence: false }, version);
    await heartbeat('fenced', { wantFence: true }, version);
  }
  await heartbeat('with an unknown offline directory', { offlineLogDirs: [ZERO], wantFence: true });
  await heartbeat('caught up', { currentMetadataOffset: 1_000_000 });
  const assign = (
    what: string,
    directories: RequestOf<'AssignReplicasToDirs'>['directories'],
    more: RequestOf<'AssignReplicasToDirs'> = {},
  ) =>
    ask(`assign dirs: ${what}`, 'AssignReplicasToDirs', 0, { brokerId: 5, brokerEpoch: again, directories, ...more });
  const one = (id: string, topic: string, partitionIndex = 0) => [
    { id, topics: [{ topicId: topic, partitions: [{ partitionIndex }] }] },
  ];
  await assign('with a stale epoch', one(UNUSED, topicId), { brokerEpoch: brokerEpoch - 1 });
  await assign('from an unknown broker', [], { brokerId: 9 });
  await assign('of an unknown topic', one(UNUSED, UNUSED));
  await assign('of an unknown partition', one(UNUSED, topicId, 7));
  await assign('of a replica on another broker', one(UNUSED, topicId));
  await assign('without directories', []);
  await assign('to an unknown directory', one('AAAAAAAAAAAAAAAAAAAAyB', topicId));
  for (const version of [2, 3]) {
    const isr = version === 2 ? { newIsr: [1] } : { newIsrWithEpochs: [{ brokerId: 1 }] };
    const alter = (
      what: string,
      partition: ElementOf<EntryOf<'AlterPartition', 'topics'>['partitions']>,
      more: RequestOf<'AlterPartition'> = {},
    ) =>
      ask(`isr: ${what}`, 'AlterPartition', version, {
        brokerId: 5,
        brokerEpoch: again,
        topics: [
          {
            topicId,
            partitions: [{ partitionIndex: 0, leaderEpoch: 0, partitionEpoch: 0, ...isr, ...partition }],
          },
        ],
        ...more,
      });
    await alter('with a stale broker epoch', {}, { brokerEpoch: brokerEpoch - 1 });
    await alter('from an unknown broker', {}, { brokerId: 9 });
    await alter('from a non-leader', {});
    await alter('with a future epoch', { leaderEpoch: 99 });
    await alter('with a stale epoch', { leaderEpoch: -1 });
    await alter('with a future partition epoch', { partitionEpoch: 99 });
    await alter('of an unknown partition', { partitionIndex: 7 });
    await alter('without topics', {}, { topics: [] });
    await alter('of an unknown topic', {}, { topics: [{ topicId: UNUSED, partitions: [{ partitionIndex: 0 }] }] });
  }
  await ask('producer IDs with a stale epoch', 'AllocateProducerIds', 0, { brokerId: 5, brokerEpoch: brokerEpoch - 1 });
  await ask('producer IDs for an unknown broker', 'AllocateProducerIds', 0, { brokerId: 9, brokerEpoch });
  await ask('producer IDs', 'AllocateProducerIds', 0, { brokerId: 5, brokerEpoch: again });
  await ask('more producer IDs', 'AllocateProducerIds', 0, { brokerId: 5, brokerEpoch: again });
  await heartbeat('requests controlled shutdown', { wantShutDown: true, currentMetadataOffset: 1_000_000 });
  await ask('register controller: without features', 'ControllerRegistration', 0, {
    controllerId: 8,
    incarnationId: UNUSED,
    listeners: [{ name: 'CONTROLLER', host: 'h', port: 1, securityProtocol: 0 }],
    features: [],
  });
  await ask('register controller: with ID -1', 'ControllerRegistration', 0, {
    controllerId: -1,
    incarnationId: UNUSED,
    listeners: [{ name: 'CONTROLLER', host: 'h', port: 1, securityProtocol: 0 }],
    features,
  });
  // An invalid security protocol is not tested, because it makes Apache Kafka's controller resign.
  await ask('unregister', 'UnregisterBroker', 0, { brokerId: 5 });
  await ask('unregister again', 'UnregisterBroker', 0, { brokerId: 5 });
  await heartbeat('after unregistering', {});
  await ask(null, 'DeleteTopics', 6, { topics: [{ name: 'spread', topicId: ZERO }], timeoutMs: 10_000 });
}

async function envelopes(ask: Ask) {
  // A serialized DefaultPrincipalData (version 0) for the principal `User:ANONYMOUS`, not authenticated with a token.
  const principal = Buffer.concat([Buffer.from([0, 0]), Buffer.from('\x05User\x0aANONYMOUS\x00\x00', 'latin1')]);
  const envelope = (what: string, requestData: Buffer, more: RequestOf<'Envelope'> = {}) =>
    ask(`envelope: ${what}`, 'Envelope', 0, {
      requestData,
      requestPrincipal: principal,
      clientHostAddress: Buffer.from([127, 0, 0, 1]),
      ...more,
    });
  const header = (key: number, version: number) =>
    Buffer.concat([Buffer.from([0, key, 0, version, 0, 0, 0, 7, 0, 1]), Buffer.from('c'), Buffer.from([0])]);
  await envelope('malformed request', Buffer.from('x'));
  await envelope('empty request', Buffer.alloc(0));
  await envelope('invalid address', header(18, 3), { clientHostAddress: Buffer.from([1]) });
  await envelope('invalid principal', header(18, 3), { requestPrincipal: Buffer.from('x') });
  await envelope('non-forwardable API', Buffer.concat([header(62, 4)]));
  await envelope('unknown API key', header(127, 0));
  await envelope('unsupported version', header(64, 9));
  // UnregisterBroker v0 for the nonexistent broker 77.
  await envelope('valid request', Buffer.concat([header(64, 0), Buffer.from([0, 0, 0, 77, 0])]));
}
