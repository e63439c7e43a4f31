import { folder, pythonWith } from '../../harness/tools.mjs';

export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install: () => [pythonWith('clients/kafka-python'), folder('clients/kafka-python', 'client.py')],
};
