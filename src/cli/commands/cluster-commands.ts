/** Declares the `samsa cluster` subcommands for reassignments, elections, controllers, features and throttles. */
import type { Command } from 'commander';
import { collect, integer, type Run, withClientOptions, withDryRun, withMoveOptions } from './options.ts';

const TOPICS = ['[topic...]', "names, or patterns such as 'orders*' (default: all topics)"] as const;
const PARTITION = ['-p, --partition <n>', 'only this partition', integer] as const;

export function addAdminCommands(cluster: Command, run: Run): void {
  addMoveCommands(cluster, run);
  withDryRun(withClientOptions(cluster.command('elect')))
    .description('elect the preferred leader (the first replica) of each partition')
    .argument(...TOPICS)
    .option(...PARTITION)
    .option('--unclean', 'elect any live replica for leaderless partitions; this can lose acknowledged messages')
    .option('--yes', 'skip the confirmation prompt for an unclean election')
    .action((topics, flags) => run(flags, (session, actions) => actions.elect(session, topics, flags)));
  addControllerCommands(cluster, run);
  addFeatureCommands(cluster, run);
  addThrottleCommands(cluster, run);
}

function addMoveCommands(cluster: Command, run: Run): void {
  const moves = cluster.command('moves').description('list, start and cancel partition reassignments');
  withClientOptions(moves.command('list', { isDefault: true }))
    .description('show ongoing reassignments and their progress (default)')
    .action((flags) => run(flags, (session, actions) => actions.listMoves(session)));
  withMoveOptions(withClientOptions(moves.command('start')))
    .description('reassign partitions and wait until the new replicas are in sync')
    .argument('[partition=brokers...]', 'such as orders-0=2,3; the first broker is the preferred leader')
    .option('-f, --file <path>', 'a kafka-reassign-partitions JSON file, or - for standard input')
    .action((pairs, flags) => run(flags, (session, actions) => actions.startMoves(session, pairs, flags)));
  withDryRun(withClientOptions(moves.command('cancel')))
    .description('cancel reassignments and restore the original replicas')
    .argument(...TOPICS)
    .option(...PARTITION)
    .action((topics, flags) => run(flags, (session, actions) => actions.cancelMoves(session, topics, flags)));
}

function addControllerCommands(cluster: Command, run: Run): void {
  const controllers = cluster.command('controllers').description('list controllers, and add or remove voters');
  withClientOptions(controllers.command('list', { isDefault: true }))
    .description('show voting and non-voting controllers (default)')
    .action((flags) => run(flags, (session, actions) => actions.showControllers(session)));
  withDryRun(withClientOptions(controllers.command('add')))
    .description('make a running controller a voter')
    .argument('<id>', 'its node.id', integer)
    .argument('[host:port]', 'its controller listener; required only if the node is not a broker')
    .action((id, address, flags) => run(flags, (session, actions) => actions.addVoter(session, id, address, flags)));
  withDryRun(withClientOptions(controllers.command('remove')))
    .description('remove a voter; use `samsa cluster remove` to remove the node entirely')
    .argument('<id>', 'its node.id', integer)
    .action((id, flags) => run(flags, (session, actions) => actions.removeVoter(session, id, flags)));
}

function addFeatureCommands(cluster: Command, run: Run): void {
  const features = cluster.command('features').description('show, upgrade and downgrade feature levels');
  withClientOptions(features.command('describe', { isDefault: true }))
    .description('show supported and current feature levels (default)')
    .action((flags) => run(flags, (session, actions) => actions.describeFeatures(session)));
  const change = (direction: 'upgrade' | 'downgrade', example: string): Command =>
    withDryRun(withClientOptions(features.command(direction)))
      .argument('[feature=level...]', `such as ${example}`)
      .option('--release <version>', 'use the feature levels of an Apache Kafka release, such as 4.4')
      .action((pairs, flags) =>
        run(flags, (session, actions) => actions.setFeatures(session, direction, pairs, flags)),
      );
  change('upgrade', 'kraft.version=1').description('raise feature levels; most upgrades are irreversible');
  change('downgrade', 'share.version=0')
    .description('lower feature levels; level 0 turns a feature off')
    .option('--unsafe', 'even if metadata is lost');
}

function addThrottleCommands(cluster: Command, run: Run): void {
  const throttle = cluster.command('throttle').description('show, set and remove replication throttles');
  withClientOptions(throttle.command('show', { isDefault: true }))
    .description('show broker throttle rates and the throttled replicas (default)')
    .action((flags) => run(flags, (session, actions) => actions.showThrottles(session)));
  withDryRun(withClientOptions(throttle.command('set')))
    .description('throttle ongoing reassignments')
    .argument('<size>', 'maximum replication rate per broker in bytes per second, such as 20MB')
    .option(
      '-t, --topic <topic>',
      'also throttle all replicas of these topics while they catch up; a name or a pattern',
      collect,
    )
    .action((size, flags) => run(flags, (session, actions) => actions.throttle(session, size, flags)));
  withDryRun(withClientOptions(throttle.command('remove')))
    .description('remove the throttles of all live brokers and all topics')
    .option('-t, --topic <topic>', 'only the throttles of these topics; a name or a pattern', collect)
    .action((flags) => run(flags, (session, actions) => actions.unthrottle(session, flags)));
}
