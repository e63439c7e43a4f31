import { folder, pythonWith } from '../../harness/tools.mjs';

export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install: () => [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'client.py')],
};
