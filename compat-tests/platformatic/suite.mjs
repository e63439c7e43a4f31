import { folder, newestLtsNode, npmInstall } from '../support/tools.mjs';

/** This client needs a newer Node than the broker, so it runs on the latest LTS. */
export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install() {
    npmInstall('platformatic');
    return [newestLtsNode(), folder('platformatic', 'client.mjs')];
  },
};
