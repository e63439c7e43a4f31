/** Declares `samsa dump-log`. Its implementation is loaded lazily. */
import type { Command } from 'commander';
import { tuneEngineLater } from '../../common/platform/tune-engine.ts';
import type { DumpLogFlags } from './options.ts';

export function addDumpLogCommand(program: Command): void {
  program
    .command('dump-log')
    .description("print a data directory's files as kafka-dump-log does, and report whether each is valid")
    .argument('[file...]', 'logs, indexes, snapshots, checkpoints, or directories that contain them')
    .option('--files <files>', 'a comma-separated list of files, as in kafka-dump-log')
    .option('--print-data-log', 'print keys and values; implied by any of the decoder options')
    .option('--deep-iteration', 'print the records of each batch; implied by --print-data-log')
    .option('--skip-record-metadata', 'print only keys and values of records')
    .option('--max-bytes <bytes>', 'read at most this many bytes of each .log file')
    .option('--max-message-size <bytes>', 'has no effect; accepted for compatibility with kafka-dump-log')
    .option('--index-sanity-check', "only run the broker's startup sanity check on indexes")
    .option('--verify-index-only', 'check indexes against their logs without printing the entries')
    .option('--key-decoder-class <class>', 'the key decoder: StringDecoder, IntegerDecoder or LongDecoder')
    .option('--value-decoder-class <class>', 'the value decoder: StringDecoder, IntegerDecoder or LongDecoder')
    .option('--offsets-decoder', 'decode records of __consumer_offsets')
    .option('--transaction-log-decoder', 'decode records of __transaction_state')
    .option('--cluster-metadata-decoder', 'decode records of __cluster_metadata')
    .option('--remote-log-metadata-decoder', 'decode records of __remote_log_metadata')
    .option('--share-group-state-decoder', 'decode records of __share_group_state')
    .option('--no-verdict', 'do not report on standard error whether each file is valid')
    .addHelpText('after', '\nExit code: 0 all files are valid, 1 a file is damaged, 2 invalid arguments.')
    .action(async (files: string[], flags: DumpLogFlags) => {
      const { dumpLogFiles } = await import('./dump-log.ts');
      tuneEngineLater('client');
      const { stdout, stderr } = process;
      process.exitCode = await dumpLogFiles(files, flags, { stdout, stderr });
    });
}
