import { describe, expect, it, onTestFinished } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import * as api from '../../support/apis.ts';
import { CaseInsensitiveDisk } from '../../support/disk-profiles/case-insensitive-disk.ts';
import { startOn } from '../../support/disks.ts';
import { RawClient } from '../../support/raw-client.ts';

async function start(fs: FileSystem = new CaseInsensitiveDisk(new MemoryFileSystem())) {
  const broker = await startOn(fs, { 'log.dirs': '/data' });
  const client = await RawClient.connect(broker.boundListeners[0]!.port);
  onTestFinished(async () => {
    client.close();
    await broker.stop();
  });
  const create = async (...names: string[]) => {
    const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
    return (await client.request(api.createTopics, 7, { topics })).topics;
  };
  return { client, create };
}

const REFUSED = { errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION };

describe('on a case-insensitive disk, a topic whose name differs only in case', () => {
  it('is refused with the reason', async () => {
    const { create } = await start();
    await create('orders');
    const errorMessage = expect.stringMatching(/'Orders'.*'orders'.*case-insensitive disk/);
    expect(await create('Orders')).toMatchObject([{ ...REFUSED, errorMessage }]);
    expect(await create('orders')).toMatchObject([{ errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }]);
  });

  it('is refused if its twin is in the same request', async () => {
    const { create } = await start();
    expect(await create('orders', 'ORDERS')).toMatchObject([{ errorCode: 0 }, REFUSED]);
  });

  it('is refused if its twin is a system topic, even one that does not exist yet', async () => {
    const { create } = await start();
    expect(await create('__Cluster_Metadata', '__Transaction_State')).toMatchObject([REFUSED, REFUSED]);
  });

  it('is not created automatically', async () => {
    const { client, create } = await start();
    await create('orders');
    const request = { topics: [{ name: 'Orders' }], allowAutoTopicCreation: true };
    expect((await client.request(api.metadata, 9, request)).topics).toMatchObject([REFUSED]);
  });
});

it.skipIf(process.env.SAMSA_TEST_DISK === 'case-insensitive')(
  'other disks allow both topics, as in Kafka',
  async () => {
    const { create } = await start(new MemoryFileSystem());
    expect(await create('orders', 'Orders')).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }]);
  },
);
