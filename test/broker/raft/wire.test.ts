import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { exchanges } from '../../../src/broker/raft/wire.ts';
import { keyOf } from './scripted-node.ts';
import { endpoints, LISTENER } from './simulation/world.ts';

it('a Vote response that omits the metadata partition is valid only if it has a top-level error', () => {
  const decode = (errorCode: number) => exchanges.vote.decode({ errorCode, topics: [], nodeEndpoints: [] }, LISTENER);
  expect(() => decode(ErrorCode.NONE)).toThrow('the response has no partition __cluster_metadata-0');
  expect(decode(ErrorCode.INCONSISTENT_CLUSTER_ID)).toEqual({
    error: 'INCONSISTENT_CLUSTER_ID',
    leaderId: -1,
    leaderEpoch: -1,
    leaderEndpoints: [],
    voteGranted: false,
  });
});

it('the supported range of kraft.version is read from an ApiVersions response', () => {
  const supportedFeatures = [
    { name: 'metadata.version', minVersion: 7, maxVersion: 30 },
    { name: 'kraft.version', minVersion: 0, maxVersion: 1 },
  ];
  const { kraftVersions } = exchanges.apiVersions.decode({ errorCode: 0, supportedFeatures }, LISTENER);
  expect(kraftVersions).toEqual({ minVersion: 0, maxVersion: 1 });
});

it('an AddRaftVoter request has the fields of KIP-853 and KIP-1186', () => {
  const common = { clusterId: 'cluster', timeoutMs: 2000, ackWhenCommitted: false };
  expect(exchanges.addVoter.encode({ ...common, voter: keyOf(4), endpoints: endpoints(4) })).toEqual({
    ...common,
    voterId: 4,
    voterDirectoryId: keyOf(4).directoryId,
    listeners: endpoints(4),
  });
});
