import { folder, npmInstall } from '../../harness/tools.mjs';

export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install() {
    npmInstall('clients/kafkajs');
    return [process.execPath, folder('clients/kafkajs', 'client.mjs')];
  },
};
