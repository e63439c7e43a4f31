import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { formatQuorumState, parseQuorumState } from '../../../src/broker/raft/quorum-state.ts';

const kafkas = readFileSync(join(import.meta.dirname, '../../golden/cluster-metadata/quorum-state'), 'utf8');

describe('the quorum-state file', () => {
  it('written by Kafka is parsed and written back unchanged', () => {
    const state = parseQuorumState(kafkas);
    expect(state).toEqual({
      leaderEpoch: 1,
      leaderId: 1,
      votedId: -1,
      votedDirectoryId: 'AAAAAAAAAAAAAAAAAAAAAA',
    });
    expect(formatQuorumState(state, { kraftVersion: 1 })).toBe(kafkas);
  });

  it('lists the voters of a static quorum', () => {
    const state = { leaderEpoch: 3, leaderId: 1, votedId: -1, votedDirectoryId: 'AAAAAAAAAAAAAAAAAAAAAA' };
    const text = formatQuorumState(state, { kraftVersion: 0, voters: [1] });
    expect(text).toBe(
      '{"clusterId":"","leaderId":1,"leaderEpoch":3,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}',
    );
    expect(parseQuorumState(text)).toEqual(state);
  });

  it.each(['', '[]', '{}', '{"data_version":2}', '{"data_version":1,"leaderId":"x"}'])(
    'is rejected if it contains %j',
    (text) => {
      expect(() => parseQuorumState(text)).toThrow();
    },
  );

  it.each([
    ['null', 'not a JSON object'],
    ['{"data_version":2}', 'data_version is 2; it must be 0 or 1'],
    [kafkas.replace('leaderEpoch', 'leader.och'), 'leaderEpoch is not a 32-bit integer'],
    [kafkas.replace('"leaderEpoch":1', '"leaderEpoch":2147483648'), 'leaderEpoch is not a 32-bit integer'],
  ])('is reported as corrupt, not as a programming error, if it contains %s', (text, message) => {
    expect(() => parseQuorumState(text)).toThrow(expect.objectContaining({ name: 'Error', message }));
  });
});
