import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { deleteGroup, describeGroup, listGroups, resetOffsets } from '../../console/api/groups.ts';
import { href, parse } from '../../console/app/address.ts';
import { sharedHttp } from '../services/http/support.ts';

const startHttp = sharedHttp();

describe.each(['', '.', '..', '%2e', '-', 'a/b', '50 %', '#1', 'why?', '=', 'ü+&;', 'x'.repeat(300), '%'.repeat(300)])(
  'a group named %j',
  (group) => {
    beforeEach(async () => {
      const { url } = await startHttp();
      const { fetch } = globalThis;
      // Resolve paths with `URL`, as a browser does for the console page.
      vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(new URL(path, `${url}/`), init));
    });
    afterEach(() => void vi.unstubAllGlobals());

    test('can be described and deleted, and its offsets can be reset', async () => {
      const { call } = await startHttp();
      await call('POST', '/topics', { name: 't', partitions: 1 });
      await call('POST', '/produce', { topic: 't', value: 'x' });
      await call('POST', `/groups/-/offsets?${new URLSearchParams({ group })}`, { topic: 't', to: 'latest' });
      expect((await listGroups()).map((each) => each.group)).toEqual([group]);
      expect(await describeGroup(group)).toMatchObject({ group, offsets: [{ topic: 't', offset: 1 }] });
      const reset = await resetOffsets(group, { to: 'earliest' }, { preview: true });
      const { offsets } = await resetOffsets(group, { to: 'earliest' }, { plan: reset.plan!.id });
      expect(offsets).toEqual([{ topic: 't', partition: 0, from: 1, to: 0 }]);
      const deletion = await deleteGroup(group, { preview: true });
      await deleteGroup(group, { plan: deletion!.plan!.id });
      expect(await listGroups()).toEqual([]);
    });

    test('keeps its name when the name is encoded in the page URL and parsed again', () => {
      const { hash } = new URL(href(['groups', group], { sort: 'lag' }), 'http://localhost/');
      expect(parse(hash).path).toEqual(['groups', group]);
    });
  },
);
