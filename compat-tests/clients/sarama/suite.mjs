import { goBuild } from '../../harness/tools.mjs';

export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install: () => [goBuild('clients/sarama')],
};
