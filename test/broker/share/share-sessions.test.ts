/** Tests share sessions on one broker, in virtual time. */

import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import * as api from '../../support/apis.ts';
import { ACCEPT, partitionsOf } from '../../support/share-member.ts';
import { Scene, TOPIC } from './scene.ts';

const LONG = { maxWaitMs: 300_000 };

describe('share sessions', () => {
  it('reject requests with the wrong session epoch, and release their records when they are closed', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2);
      const a = await scene.member();
      const b = await scene.member();
      const errorOf = async (response: Promise<{ errorCode: number }>) => (await response).errorCode;
      expect(await errorOf(a.fetch({ shareSessionEpoch: 1 }))).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
      expect(await errorOf(a.fetch({ shareSessionEpoch: 0 }, { 0: [[0, 0, ACCEPT]] }))).toBe(ErrorCode.INVALID_REQUEST);
      expect(await errorOf(a.fetch({ shareSessionEpoch: 0, memberId: '' }))).toBe(ErrorCode.INVALID_REQUEST);
      expect(await a.take()).toBe('0-1#1');
      expect(await errorOf(a.fetch({ shareSessionEpoch: 2 }))).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH);
      expect(await errorOf(a.acknowledge({}, { shareSessionEpoch: 0 }))).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH);
      expect(await errorOf(a.fetch({ shareSessionEpoch: 1, isRenewAck: true }))).toBe(ErrorCode.INVALID_REQUEST);
      expect(await a.take({ shareSessionEpoch: -1 }, { 0: [[0, 0, ACCEPT]] })).toBe('');
      expect(await errorOf(a.fetch())).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
      expect(await b.take()).toBe('1-1#2');
    }));

  it('cannot be used or closed from another connection', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(1);
      const owner = await scene.member('a');
      const other = await scene.member('a');
      await owner.take();
      for (const shareSessionEpoch of [1, -1]) {
        expect((await other.fetch({ shareSessionEpoch })).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
        expect((await other.acknowledge({}, { shareSessionEpoch })).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
      }
      expect(await owner.say([0, 0, ACCEPT])).toBe('NONE');
    }));

  it('are opened by a fetch for no records, but not by one for a negative number', () =>
    Scene.of({}, async (scene) => {
      const a = await scene.member();
      expect((await a.fetch({ shareSessionEpoch: 0, maxRecords: -1 })).errorCode).toBe(ErrorCode.INVALID_REQUEST);
      expect((await a.fetch({ shareSessionEpoch: 1 })).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
      expect((await a.fetch({ maxRecords: 0 })).errorCode).toBe(ErrorCode.NONE);
    }));

  it('keep the locks of a member that opens a new session, even when the old connection closes', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(1);
      const earlier = await scene.member('a');
      const later = await scene.member('a');
      await earlier.take();
      await later.take();
      earlier.link.close();
      expect(await (await scene.member()).take({ maxWaitMs: 100 })).toBe('');
      expect(await later.say([0, 0, ACCEPT])).toBe('NONE');
    }));

  it("let new members fetch from the group's altered offsets, even while an unresponsive member still has a session", () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2);
      const silent = await scene.member();
      await silent.take();
      await silent.say([0, 1, ACCEPT]);
      await scene.initialize(2, 1);
      expect(await (await scene.member()).take()).toBe('1-1#1');
    }));

  it('omit a known partition from the response unless it has records or an error, and remove partitions that the client lists as forgotten', () =>
    Scene.of({ partitions: 2 }, async (scene) => {
      const a = await scene.member();
      const told = async (fields = {}) =>
        partitionsOf(await a.fetch(fields)).map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode]);
      expect(await told()).toEqual([
        [0, 0],
        [1, 0],
      ]);
      expect(await told()).toEqual([]);
      await scene.produce(1);
      const topics = [
        { topicId: scene.topicId, partitions: [{ partitionIndex: 7 }] },
        { topicId: ZERO_UUID, partitions: [{ partitionIndex: 8 }] },
      ];
      expect(await told({ topics, forgottenTopicsData: [{ topicId: scene.topicId, partitions: [0] }] })).toEqual([
        [7, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
        [8, ErrorCode.UNKNOWN_TOPIC_ID],
      ]);
    }));

  it('are limited in number, and requests for additional sessions are rejected after MaxWaitMs', () =>
    Scene.of({ broker: { 'group.share.max.share.sessions': '1' } }, async (scene) => {
      const a = await scene.member();
      const b = await scene.member();
      await a.fetch();
      const startedMs = scene.nowMs;
      const refused = await b.fetch({ shareSessionEpoch: 0, maxWaitMs: 500 });
      expect(refused.errorCode).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED);
      expect(scene.nowMs - startedMs).toBeGreaterThanOrEqual(500);
      await a.acknowledge({}, { shareSessionEpoch: -1 });
      expect((await b.fetch()).errorCode).toBe(ErrorCode.NONE);
    }));

  it('of one client can reach a limit of 2, and a closed connection frees its session', () =>
    Scene.of({ broker: { 'group.share.max.share.sessions': '2' } }, async (scene) => {
      const a = await scene.member();
      const b = await scene.member();
      const c = await scene.member();
      const errors = [];
      for (const member of [a, b, c]) errors.push((await member.fetch({ shareSessionEpoch: 0 })).errorCode);
      expect(errors).toEqual([ErrorCode.NONE, ErrorCode.NONE, ErrorCode.SHARE_SESSION_LIMIT_REACHED]);
      a.link.close();
      await scene.world.sleep(100);
      expect((await c.fetch({ shareSessionEpoch: 0 })).errorCode).toBe(ErrorCode.NONE);
    }));

  it('of one client can use all of group.share.max.share.sessions', () =>
    Scene.of({ broker: { 'group.share.max.share.sessions': '10' } }, async (scene) => {
      const member = await scene.member();
      const errors = [];
      for (let i = 0; i < 11; i++) {
        errors.push((await member.fetch({ memberId: `m${i}`, shareSessionEpoch: 0 })).errorCode);
      }
      expect(errors.indexOf(ErrorCode.SHARE_SESSION_LIMIT_REACHED)).toBe(10);
    }));

  it('cannot grow without limit', () =>
    Scene.of({}, async (scene) => {
      const a = await scene.member();
      const naming = async (from: number) => {
        const partitions = Array.from({ length: 15_000 }, (_, i) => ({ partitionIndex: from + i }));
        const fields = { isRenewAck: true, maxBytes: 0, minBytes: 0, maxRecords: 0 };
        return (await a.fetch({ ...fields, topics: [{ topicId: ZERO_UUID, partitions }] })).errorCode;
      };
      expect([await naming(0), await naming(15_000)]).toEqual([ErrorCode.NONE, ErrorCode.SHARE_SESSION_LIMIT_REACHED]);
      expect((await a.fetch()).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
    }));

  it('report thousands of unknown partitions together with the records of a valid one', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(1);
      const partitions = Array.from({ length: 2500 }, (_, i) => ({ partitionIndex: 2499 - i }));
      const found = partitionsOf(
        await (await scene.member()).fetch({ topics: [{ topicId: scene.topicId, partitions }] }),
      );
      expect(found.filter(({ errorCode }) => errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)).toHaveLength(2499);
      expect(found.at(-1)?.acquiredRecords).toMatchObject([{ firstOffset: 0, lastOffset: 0 }]);
    }));

  it('reject acknowledgements for more partitions than they can have', () =>
    Scene.of({}, async (scene) => {
      const member = await scene.member();
      await member.fetch();
      const partitions = Array.from({ length: 20_001 }, (_, partitionIndex) => ({ partitionIndex }));
      const { errorCode } = await member.acknowledge({}, { topics: [{ topicId: ZERO_UUID, partitions }] });
      expect(errorCode).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED);
    }));

  it('are notified immediately when their topic is deleted', () =>
    Scene.of({}, async (scene) => {
      const waiting = (await scene.member()).fetch(LONG);
      await scene.world.sleep(100);
      await (await scene.client.any()).send(api.deleteTopics, { topics: [{ name: TOPIC }], timeoutMs: 1000 });
      expect(partitionsOf(await waiting)).toMatchObject([{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]);
    }));
});
