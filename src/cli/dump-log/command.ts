/** Declares `samsa dump-log`. Its implementation is loaded lazily. */
import type { Command } from 'commander';
import type { DumpLogFlags } from './options.ts';

export function addDumpLogCommand(program: Command): void {
  program
    .command('dump-log')
    .description("print a data directory's files as kafka-dump-log does, with a verdict on each")
    .argument('[file...]', 'logs, indexes, snapshots, checkpoints, or directories with such files')
    .option('--files <files>', 'a comma-separated list of files, as in kafka-dump-log')
    .option('--print-data-log', 'print keys and values; implied by every decoder')
    .option('--deep-iteration', 'print the records of each batch; implied by --print-data-log')
    .option('--skip-record-metadata', 'print only keys and values of records')
    .option('--max-bytes <bytes>', 'read at most this much of each .log')
    .option('--max-message-size <bytes>', 'accepted for compatibility; batches of any size are read')
    .option('--index-sanity-check', "only run the broker's startup sanity check on indexes")
    .option('--verify-index-only', 'compare indexes with their logs without printing them')
    .option('--key-decoder-class <class>', 'the key decoder: StringDecoder, IntegerDecoder or LongDecoder')
    .option('--value-decoder-class <class>', 'the value decoder: StringDecoder, IntegerDecoder or LongDecoder')
    .option('--offsets-decoder', 'decode records of __consumer_offsets')
    .option('--transaction-log-decoder', 'decode records of __transaction_state')
    .option('--cluster-metadata-decoder', 'decode records of __cluster_metadata')
    .option('--remote-log-metadata-decoder', 'decode records of __remote_log_metadata')
    .option('--share-group-state-decoder', 'decode records of __share_group_state')
    .option('--no-verdict', 'do not print verdicts to standard error')
    .addHelpText('after', '\nExit code: 0 all files are valid, 1 a file is damaged, 2 invalid arguments.')
    .action(async (files: string[], flags: DumpLogFlags) => {
      const { dumpLogFiles } = await import('./dump-log.ts');
      const { stdout, stderr } = process;
      process.exitCode = await dumpLogFiles(files, flags, { stdout, stderr });
    });
}
