/** Declares `samsa chaos`. Its implementation is loaded lazily. */
import type { Command } from 'commander';
import type { ChaosFlags } from '../../chaos/options.ts';
import { addChaosOptions } from './flags.ts';

export function addChaosCommand(program: Command): void {
  addChaosOptions(program.command('chaos'))
    .summary('find out whether an application loses or duplicates records when it fails')
    .description(
      'run an application on a fresh in-memory broker, first undisturbed and then with one fault at a time, and ' +
        'compare its output. The address is in KAFKA_BOOTSTRAP_SERVERS.',
    )
    .argument('[command...]', 'the application, after --')
    .addHelpText(
      'after',
      '\nExit code: 0 it passed, 1 a bug was found, 2 it could not be tested, or you must decide something.',
    )
    .action(async (command: string[], flags: ChaosFlags) => {
      const { chaos } = await import('./chaos.ts');
      const { env, stdout, stderr } = process;
      // A closed pipe must not end this process before it has stopped the application.
      for (const stream of [stdout, stderr]) stream.on('error', () => {});
      process.exitCode = await chaos(command, flags, { env, stdout, stderr, signals: process });
    });
}
