import { folder, newestLtsNode, npmInstall } from '../../harness/tools.mjs';

/** This client needs a newer Node than the broker, so it runs on the latest LTS. */
export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install() {
    npmInstall('clients/platformatic');
    return [newestLtsNode(), folder('clients/platformatic', 'client.mjs')];
  },
};
