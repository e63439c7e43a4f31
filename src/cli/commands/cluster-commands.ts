/** Declares the commands of `samsa cluster` for moves, elections, controllers, features and throttles. */
import type { Command } from 'commander';
import { collect, integer, type Run, withClientOptions, withDryRun, withMoveOptions } from './options.ts';

const TOPICS = ['[topic...]', "names, or patterns such as 'orders*' (default: all topics)"] as const;
const PARTITION = ['-p, --partition <n>', 'only this partition', integer] as const;

export function addAdminCommands(cluster: Command, run: Run): void {
  addMoveCommands(cluster, run);
  withDryRun(withClientOptions(cluster.command('elect')))
    .description('give partitions back to their preferred leaders, the first replicas')
    .argument(...TOPICS)
    .option(...PARTITION)
    .option('--unclean', 'give partitions without a leader any live replica; this can lose acknowledged messages')
    .option('--yes', 'do not ask before an unclean election')
    .action((topics, flags) => run(flags, (session, actions) => actions.elect(session, topics, flags)));
  addControllerCommands(cluster, run);
  addFeatureCommands(cluster, run);
  addThrottleCommands(cluster, run);
}

function addMoveCommands(cluster: Command, run: Run): void {
  const moves = cluster.command('moves').description('list, start and cancel moves of partitions');
  withClientOptions(moves.command('list', { isDefault: true }))
    .description('show the moves in progress, and how much they have copied (default)')
    .action((flags) => run(flags, (session, actions) => actions.listMoves(session)));
  withMoveOptions(withClientOptions(moves.command('start')))
    .description('give partitions other replicas, and wait until they are in sync')
    .argument('[partition=brokers...]', 'such as orders-0=2,3; the first broker leads')
    .option('-f, --file <path>', 'the JSON file of kafka-reassign-partitions, or - for standard input')
    .action((pairs, flags) => run(flags, (session, actions) => actions.startMoves(session, pairs, flags)));
  withDryRun(withClientOptions(moves.command('cancel')))
    .description('give moving partitions their earlier replicas back')
    .argument(...TOPICS)
    .option(...PARTITION)
    .action((topics, flags) => run(flags, (session, actions) => actions.cancelMoves(session, topics, flags)));
}

function addControllerCommands(cluster: Command, run: Run): void {
  const controllers = cluster.command('controllers').description('list controllers, and give or take their votes');
  withClientOptions(controllers.command('list', { isDefault: true }))
    .description('show the controllers with and without a vote (default)')
    .action((flags) => run(flags, (session, actions) => actions.showControllers(session)));
  withDryRun(withClientOptions(controllers.command('add')))
    .description('make a running controller a voter')
    .argument('<id>', 'its node.id', integer)
    .argument('[host:port]', 'its controller listener; needed only if the node is no broker')
    .action((id, address, flags) => run(flags, (session, actions) => actions.giveVote(session, id, address, flags)));
  withDryRun(withClientOptions(controllers.command('remove')))
    .description('take the vote of a controller; `samsa cluster remove` takes a node out altogether')
    .argument('<id>', 'its node.id', integer)
    .action((id, flags) => run(flags, (session, actions) => actions.takeVote(session, id, flags)));
}

function addFeatureCommands(cluster: Command, run: Run): void {
  const features = cluster.command('features').description('show, upgrade and downgrade feature levels');
  withClientOptions(features.command('describe', { isDefault: true }))
    .description('show supported and current feature levels (default)')
    .action((flags) => run(flags, (session, actions) => actions.describeFeatures(session)));
  const change = (direction: 'upgrade' | 'downgrade', example: string): Command =>
    withDryRun(withClientOptions(features.command(direction)))
      .argument('[feature=level...]', `such as ${example}`)
      .option('--release <version>', 'the levels of a release of Apache Kafka, such as 4.4')
      .action((pairs, flags) =>
        run(flags, (session, actions) => actions.setFeatures(session, direction, pairs, flags)),
      );
  change('upgrade', 'kraft.version=1').description('raise feature levels; most upgrades cannot be taken back');
  change('downgrade', 'share.version=0')
    .description('lower feature levels; level 0 turns a feature off')
    .option('--unsafe', 'even if metadata is lost');
}

function addThrottleCommands(cluster: Command, run: Run): void {
  const throttle = cluster.command('throttle').description('show, set and remove the throttles of replication');
  withClientOptions(throttle.command('show', { isDefault: true }))
    .description('show the rates of brokers, and the replicas that they apply to (default)')
    .action((flags) => run(flags, (session, actions) => actions.showThrottles(session)));
  withDryRun(withClientOptions(throttle.command('set')))
    .description('limit the moves in progress')
    .argument('<size>', 'what each broker copies in a second at most, such as 20MB')
    .option(
      '-t, --topic <topic>',
      'also limit all replicas of these topics while they catch up; a name or a pattern',
      collect,
    )
    .action((size, flags) => run(flags, (session, actions) => actions.throttle(session, size, flags)));
  withDryRun(withClientOptions(throttle.command('remove')))
    .description('remove the throttles of all live brokers and all topics')
    .option('-t, --topic <topic>', 'only those of these topics; a name or a pattern', collect)
    .action((flags) => run(flags, (session, actions) => actions.unthrottle(session, flags)));
}
