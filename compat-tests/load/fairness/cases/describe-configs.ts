/** A test case in which many clients each pipeline many requests that produce large responses. */
import type { Case } from '../case.ts';
import { exchange, framed } from '../load.ts';

const connections = 60;
const requests = 128;

export const describeConfigs = {
  name: `${connections} connections send ${requests} DescribeConfigs requests each`,
  async run({ address }) {
    const resources = [{ resourceType: 4, resourceName: '1', configurationKeys: null }];
    const request = framed('DescribeConfigs', 4, { resources, includeSynonyms: true, includeDocumentation: true });
    const bytes = Buffer.concat(Array.from({ length: requests }, () => request));
    await Promise.all(Array.from({ length: connections }, () => exchange(address, bytes, requests)));
  },
} satisfies Case;
