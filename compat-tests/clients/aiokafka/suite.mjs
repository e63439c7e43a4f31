import { folder, pythonWith } from '../../harness/tools.mjs';

export default {
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  install: () => [pythonWith('clients/aiokafka'), folder('clients/aiokafka', 'client.py')],
};
