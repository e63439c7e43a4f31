/**
 * Declares the CLI commands that connect to a cluster. The code that implements them is loaded only when a command
 * runs.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { FRAMINGS } from '../../client/schemas/framings.ts';
import { plainValue } from '../../common/config/units.ts';
import { watchOutputReader } from '../../common/platform/output-reader.ts';
import { addChaosCommand } from '../chaos/command.ts';
import { collect, DATA_DIR, FROM_ENV, PORT } from '../node-options.ts';
import { exitCodeOf, StopSignals } from '../stop-signals.ts';
import type * as Actions from './actions.ts';
import type { ClientFlags } from './client-properties.ts';
import type { RecoverFlags } from './cluster/recover.ts';
import type { ClientEnvironment, Session } from './session.ts';
import { OutputEnded, standardOutput } from './standard-output.ts';

const FORCE = ['--force', 'allow a change that can destroy a system topic, such as _schemas'] as const;
const SCHEMAS_TOPIC = ['--schemas-topic <name>', 'the schema registry topic (default: _schemas)'] as const;
const PROTO_PATH = [
  '-I, --proto-path <dir>',
  'where to look for the .proto or .avsc files that a schema uses',
  collect,
] as const;

export interface CommandHost {
  readonly environment: () => ClientEnvironment;
  /** Called when the code of a command has been loaded, before it runs. */
  readonly onLoaded?: () => void;
  readonly done: (exitCode: number) => void;
}

export function addClientCommands(program: Command, host: CommandHost): void {
  const run: Run = (select) =>
    async function () {
      const actions = await import('./actions.ts');
      host.onLoaded?.();
      const flags = this.opts();
      const args = [...this.processedArgs, flags] as never[];
      host.done(await actions.withCluster(flags, host.environment(), (session) => select(actions)(session, ...args)));
    };

  addChaosCommand(program);
  addTopicCommands(program, run);
  addGroupCommands(program, run);
  addQueueCommands(program, run);
  addSchemaCommands(program, run);
  addConfigCommands(program, run);
  addAclCommands(program, run);
  addUserCommands(program, run);
  addClusterCommands(program, run, host);
  addMirrorCommands(program, run);
  addBackupCommands(program, run);
  addProduceCommand(program, run);
  addConsumeCommands(program, run);
  addTraceCommands(program, run);

  withClientOptions(program.command('doctor'))
    .description('find out why a client cannot connect, or what is wrong with an application')
    .argument('[host:port]', "the client's bootstrap address (default: the value of -b)")
    .action(async (address: string | undefined, flags: ClientFlags) => {
      const { doctor } = await import('./actions.ts');
      host.done(await doctor(address, flags, host.environment()));
    });
}

function addTraceCommands(program: Command, run: Run): void {
  withClientOptions(program.command('clients'))
    .description('list the connected clients, with their topics, groups and errors')
    .action(run((actions) => actions.listClients));
  withClientOptions(program.command('trace'))
    .description('print requests and their responses as they happen')
    .option('--client <id>', 'only the requests of this client ID')
    .option('-t, --topic <topic>', 'only requests that name this topic')
    .option('-G, --group <id>', "only this group's requests, including its fetches")
    .option('--api <name>', 'only this API, such as Produce')
    .option('-a, --all', 'include heartbeats, empty fetches and polling')
    .option('-v, --verbose', 'print the decoded requests and responses')
    .option('-c, --count <n>', 'exit after this many requests', integer)
    .option('--duration <time>', 'exit after this long', '10m')
    .action(run((actions) => actions.trace));
}

function addTopicCommands(program: Command, run: Run): void {
  const topic = program.command('topic').description('list, describe, create, alter, empty and delete topics');

  withClientOptions(topic.command('list'))
    .description('list topics with their sizes')
    .option('--internal', 'include system topics, such as __consumer_offsets and _schemas')
    .action(run((actions) => actions.listTopics));

  withClientOptions(topic.command('describe'))
    .description('show leaders, replicas, offsets and configuration of topics')
    .argument('<topic...>')
    .action(run((actions) => actions.describeTopics));

  withChangeOptions(topic.command('create'))
    .description('create topics')
    .argument('<topic...>')
    .option('-p, --partitions <n>', 'number of partitions (default: num.partitions on the broker)', integer)
    .option('-r, --replication-factor <n>', 'number of replicas (default: the cluster default)', integer)
    .option('-c, --config <key=value>', 'a topic config, such as retention.ms=7d', collect)
    .option('--if-not-exists', 'do not fail if the topic exists')
    .option('--validate-only', 'the same as --dry-run')
    .action(run((actions) => actions.createTopics));

  withMoveOptions(withClientOptions(topic.command('alter')))
    .description('change the partitions, replicas and configuration of topics')
    .argument('<topic...>', "names, or patterns such as 'orders*'")
    .option('-p, --partitions <n>', 'the new number of partitions', integer)
    .option('-r, --replication-factor <n>', 'the new replication factor; also adjusts min.insync.replicas', integer)
    .option('-c, --config <key=value>', 'a configuration value to set', collect)
    .option('--unset <key>', 'a configuration value to reset to its default', collect)
    .option(...FORCE)
    .action(run((actions) => actions.alterTopics));

  withChangeOptions(topic.command('empty'))
    .description("delete a topic's records, and keep its configs and groups")
    .argument('<topic>', 'a topic, or its partitions as in orders:0,2')
    .option('--before <where>', 'keep the records from here on: an offset, -N, a date, or a relative time such as 7d')
    .option('-y, --yes', 'do not ask for confirmation; required without a terminal')
    .option(...FORCE)
    .action(run((actions) => actions.emptyTopic));

  withChangeOptions(topic.command('delete'))
    .description('delete topics and their records')
    .argument('<topic...>')
    .option('--if-exists', 'do not fail if a topic does not exist')
    .option('-y, --yes', 'do not ask for confirmation; required without a terminal')
    .option(...FORCE)
    .action(run((actions) => actions.deleteTopics));
}

function addGroupCommands(program: Command, run: Run): void {
  const group = program.command('group').description('show consumer lag, reset offsets and delete groups');

  withClientOptions(group.command('list'))
    .description('list groups with their state and lag')
    .option('--type <type>', 'only groups of this type, such as classic, consumer, streams or share', collect)
    .option('--state <state>', 'only groups in this state, such as Stable or Empty', collect)
    .action(run((actions) => actions.listGroups));

  withClientOptions(group.command('describe'))
    .description('show whether a group keeps up, with its offsets, rates and members')
    .argument('<group...>')
    .option('-w, --watch', 'refresh every two seconds')
    .action(run((actions) => actions.describeGroups));

  withChangeOptions(group.command('reset'))
    .description('reset the offsets of an empty group')
    .argument('<group>')
    .requiredOption(
      '--to <where>',
      'earliest, latest, an offset, -N, s@MILLISECONDS, a date, or a relative time such as 5m',
    )
    .option('-t, --topic <topic>', 'only this topic, or its partitions as in orders:0,2 (default: all)', collect)
    .action(run((actions) => actions.resetGroup));

  withChangeOptions(group.command('delete'))
    .description('delete empty groups and their offsets')
    .argument('<group...>')
    .action(run((actions) => actions.deleteGroups));

  withChangeOptions(group.command('delete-offsets'))
    .description('delete the offsets of topics that a group or queue no longer reads')
    .argument('<group>')
    .requiredOption('-t, --topic <topic>', 'a topic, or its partitions as in orders:0,2', collect)
    .action(run((actions) => actions.deleteGroupOffsets));
}

function addQueueCommands(program: Command, run: Run): void {
  const queue = program.command('queue').description('list queues; list, retry and discard dead letters');
  withClientOptions(queue.command('list'))
    .description('list queues with their counts of waiting, active, delayed and dead-lettered jobs')
    .action(run((actions) => actions.listQueues));
  withClientOptions(queue.command('dead-letters'))
    .description('list the dead letters of a queue, with their errors')
    .argument('<queue>')
    .option('--limit <n>', 'the maximum number of dead letters to list (default: 100)', integer)
    .option('--after <id>', 'list only the dead letters that come after this ID')
    .action(run((actions) => actions.showDeadLetters));
  const selecting = (name: string) =>
    withChangeOptions(queue.command(name)).argument('<queue>').argument('[id...]').option('--all', 'all dead letters');
  selecting('retry')
    .description('redeliver dead letters to this queue only')
    .action(run((actions) => actions.retryDeadLetters));
  selecting('discard')
    .description('discard dead letters')
    .action(run((actions) => actions.discardDeadLetters));
}

function addSchemaCommands(program: Command, run: Run): void {
  const schema = program.command('schema').description('list, show, register, check and delete schemas');
  const command = (name: string): Command =>
    withClientOptions(schema.command(name)).option(
      SCHEMAS_TOPIC[0],
      "the schema registry topic (default: the broker's)",
    );
  const force = ['--force', "write to the registry topic even if Samsa's registry is not known to manage it"] as const;
  const withFile = (name: string): Command =>
    command(name)
      .argument('<subject>', 'such as orders-value, for the values of the topic orders')
      .argument('<file>', 'the schema file, or - for standard input')
      .option(
        '-t, --type <type>',
        "avro, json or protobuf (default: by the extension .avsc or .proto, or else the subject's type)",
        (text) => choice('avro', 'json', 'protobuf')(text.toLowerCase()),
      )
      .option('-r, --reference <name=subject@version>', 'a schema that this one imports or refers to', collect)
      .option('--normalize', 'normalize the schema first');

  command('list')
    .description('list subjects with their latest version and compatibility level')
    .action(run((actions) => actions.listSchemas));

  command('show')
    .description('print a schema')
    .argument('<subject>', 'SUBJECT for its latest version, SUBJECT@VERSION, or a schema ID')
    .action(run((actions) => actions.showSchema));

  withDryRun(withFile('register'))
    .description('add a version to a subject, if it is compatible')
    .option(...force)
    .action(run((actions) => actions.registerSchema));

  withFile('check')
    .description('check compatibility without registering; exits with 1 if incompatible')
    .action(run((actions) => actions.checkSchema));

  withDryRun(command('compatibility'))
    .description("show or change a subject's compatibility level")
    .argument('<subject>')
    .argument('[level]', 'backward, forward or full, each optionally with _transitive, or none')
    .option(...force)
    .action(run((actions) => actions.schemaCompatibility));

  withDryRun(command('use'))
    .description("show or save the schema of a topic's values that have no schema ID")
    .argument('<topic>')
    .argument('[schema]', 'a .proto file, a descriptor set, an .avsc file, SUBJECT or SUBJECT@VERSION')
    .option('--proto-message <name>', 'the Protobuf message type; required if the schema has several')
    .addOption(new Option('--framing <name>', 'what precedes the data; needed to write it').choices(FRAMINGS))
    .option(...PROTO_PATH)
    .option('--key', 'for the keys instead of the values')
    .option('--none', 'remove the saved schema')
    .option('--new-format', "save it even if the topic's newest records have another format")
    .option(...force)
    .action(run((actions) => actions.useSchema));

  withDryRun(command('delete'))
    .description('delete subjects or versions; their records can still be decoded')
    .argument('<subject...>', 'SUBJECT for all its versions, or SUBJECT@VERSION')
    .option('--permanent', 'also remove the schemas, so that their records can no longer be decoded')
    .option('-y, --yes', 'with --permanent, do not ask for confirmation; required without a terminal')
    .option(...force)
    .action(run((actions) => actions.deleteSchemas));
}

function addConfigCommands(program: Command, run: Run): void {
  const config = program
    .command('config')
    .summary('show and change topic, broker and group configs')
    .description('show and change the configuration of topics, brokers, broker-loggers, groups and client-metrics');

  withClientOptions(config.command('get'))
    .description('show the values that are set, and their sources')
    .argument('<type>', 'topic, broker, broker-logger, group or client-metrics')
    .argument('<name>', "the resource name; for a broker its ID, or 'default' for all brokers")
    .argument('[key...]', 'show only these keys')
    .option('-a, --all', 'with defaults')
    .option('--doc', 'include descriptions')
    .action(run((actions) => actions.getConfig));

  withChangeOptions(config.command('set'))
    .description('change configurations')
    .argument('<type>')
    .argument('<name>')
    .argument('<key=value...>')
    .option('--append', 'append the values to list-type settings instead of replacing them')
    .option('--subtract', 'remove the values from list-type settings instead of replacing them')
    .option('--validate-only', 'the same as --dry-run')
    .option(...FORCE)
    .action(run((actions) => actions.setConfig));

  withChangeOptions(config.command('unset'))
    .description('reset values to their defaults')
    .argument('<type>')
    .argument('<name>')
    .argument('<key...>')
    .option(...FORCE)
    .action(run((actions) => actions.unsetConfig));
}

function addAclCommands(program: Command, run: Run): void {
  const acl = program.command('acl').description('list, add and remove ACLs');
  withAclOptions(withClientOptions(acl.command('list')))
    .description('list matching ACLs (default: all)')
    .action(run((actions) => actions.listAcls));
  withAclOptions(withChangeOptions(acl.command('add')))
    .description('allow, or deny, operations on a resource')
    .action(run((actions) => actions.addAcls));
  withAclOptions(withChangeOptions(acl.command('remove')))
    .description('remove matching ALLOW rules, or DENY rules with --deny')
    .option(
      '--yes',
      'required to remove ACLs without a resource or principal filter; with no filter at all, removes every ACL',
    )
    .action(run((actions) => actions.removeAcls));
}

function addUserCommands(program: Command, run: Run): void {
  const user = program.command('user').description('manage SCRAM users and quotas');
  withClientOptions(user.command('list'))
    .description('list users and their mechanisms')
    .action(run((actions) => actions.listUsers));
  withChangeOptions(user.command('add'))
    .description('create a user, or change a password')
    .argument('<name>')
    .option('--password <text>', 'the password (default: SAMSA_PASSWORD, or a line on standard input)')
    .option('--mechanism <name>', "SCRAM-SHA-256 or SCRAM-SHA-512 (default: the latter, and the user's others)")
    .option('--iterations <n>', 'hash iterations; higher values slow down password guessing', integer, 4096)
    .action(run((actions) => actions.addUser));
  withChangeOptions(user.command('remove'))
    .description('remove the credentials of a user')
    .argument('<name>')
    .option('--mechanism <name>', 'remove only the credential for SCRAM-SHA-256 or SCRAM-SHA-512')
    .action(run((actions) => actions.removeUser));
  withChangeOptions(user.command('quota'))
    .description('show quotas, set them with key=value, or remove them with key=')
    .argument('[key=value...]', 'producer_byte_rate, consumer_byte_rate, request_percentage …')
    .option('-u, --user <name>', "a user, or 'default'")
    .option('--client-id <id>', "a client, or 'default'")
    .option('--ip <address>', "an address, or 'default'")
    .action(run((actions) => actions.quota));
}

function addClusterCommands(program: Command, run: Run, host: CommandHost): void {
  const cluster = program.command('cluster').description('show brokers, quorum and disks; balance and remove brokers');

  withClientOptions(cluster.command('describe', { isDefault: true }))
    .description('show nodes, lagging replicas and suggested fixes (default)')
    .action(run((actions) => actions.describeCluster));

  withClientOptions(cluster.command('quorum'))
    .description('show the controllers and their lag')
    .action(run((actions) => actions.describeQuorum));

  withClientOptions(cluster.command('log-dirs'))
    .description('show the size and partition count of each log directory')
    .action(run((actions) => actions.describeLogDirs));

  withMoveOptions(withClientOptions(cluster.command('balance')))
    .description('balance replicas, bytes, traffic and leaders across brokers and racks')
    .option('--sample <time>', 'how long to sample traffic; 0 ignores traffic', '3s')
    .option('--stop', 'cancel all reassignments and remove their throttles')
    .action(run((actions) => actions.balance));

  withMoveOptions(withClientOptions(cluster.command('remove')))
    .description('drain a node, remove it from the quorum and unregister it')
    .argument('<id>', 'its node.id', integer)
    .option('--no-wait', 'exit once the node can be shut down; rerun the command afterwards')
    .action(run((actions) => actions.removeNode));

  withMoveOptions(withClientOptions(cluster.command('replace')))
    .description('restore the quorum membership and replicas of a node that lost its disk')
    .argument('<id>', 'its node.id', integer)
    .action(run((actions) => actions.replaceNode));

  withDryRun(cluster.command('recover'))
    .description(
      'recover the cluster from the stopped nodes on this machine after a majority of the voters is permanently lost',
    )
    .argument('[server.properties]', 'the configuration file, as for samsa start')
    .option(...DATA_DIR)
    .option(...PORT)
    .option('-s, --set <key=value>', 'a configuration value, as for samsa start', collect)
    .option(...FROM_ENV)
    .option(
      '--keep <id,…>',
      'the IDs of surviving nodes on other machines to keep in the cluster',
      (text, earlier: number[] = []) => [...earlier, ...text.split(',').map(integer)],
    )
    .option('--rejoin <cluster-id>', 'move nodes that were named with --keep into the recovered cluster')
    .option('--yes', 'skip the confirmation prompt')
    .option('-J, --json', 'print JSON')
    .action(async (file: string | undefined, flags: RecoverFlags) => {
      const { recover } = await import('./cluster/recover.ts');
      host.done(await recover(file, flags, host.environment()));
    });

  addAdminCommands(cluster, run);
}

function addMirrorCommands(program: Command, run: Run): void {
  const mirror = program.command('mirror').description('copy topics from another cluster, with the same offsets');

  withChangeOptions(mirror.command('start'))
    .description('create a mirror, or resume a stopped one')
    .argument('<name>')
    .requiredOption('--from <host:port,…>', 'the source cluster')
    .option('--from-config <file>', 'client properties for the source, such as its credentials')
    .option('--topics <patterns>', "names, or patterns such as 'orders*' (default: all topics)", collect)
    .option('--exclude-topics <patterns>', 'topics to leave out', collect)
    .option('--throttle <size>', 'maximum fetch rate per broker in bytes per second, such as 20MB')
    .option('--no-acls', 'do not copy ACLs')
    .option('--all-acls', 'copy ACLs unchanged, even if they also cover topics and groups that are not mirrored')
    .option('--no-schemas', 'do not copy schemas')
    .option(...SCHEMAS_TOPIC)
    .option('--no-check', 'skip checking the source cluster from this machine')
    .action(run((actions) => actions.startMirror));

  withClientOptions(mirror.command('status'))
    .description('show the state and lag of each topic')
    .argument('[name]', 'the mirror (default: all mirrors)')
    .action(run((actions) => actions.mirrorStatus));

  withChangeOptions(mirror.command('promote'))
    .description('wait until the mirror has caught up, then make its topics writable')
    .argument('<name>')
    .option('--force', 'promote with the data copied so far; use this if the source cluster is gone')
    .option(
      '--timeout <time>',
      'give up if the mirror has not caught up by then: seconds, or a duration such as 5m',
      (text) => integer(plainValue('timeout.seconds', text)),
    )
    .option(
      '--idle <time>',
      'how long the source must receive nothing: seconds, or a duration (default: twice its longest recent pause)',
      (text) => integer(plainValue('idle.seconds', text)),
    )
    .action(run((actions) => actions.promoteMirror));

  withChangeOptions(mirror.command('stop'))
    .description('stop copying, and leave the topics read-only')
    .argument('<name>')
    .action(run((actions) => actions.stopMirror));
}

function addBackupCommands(program: Command, run: Run): void {
  const location = 's3://bucket/prefix, file:///directory or a path';
  const topics = [
    '-t, --topics <pattern>',
    "names, or patterns such as 'orders*' (default: all topics)",
    collect,
  ] as const;
  const backup = program.command('backup').description('back up a running cluster; list, verify and prune backups');

  withChangeOptions(backup.command('create', { isDefault: true }))
    .description('copy new records, and all configs, group offsets, ACLs and schemas (default)')
    .requiredOption('--to <location>', location)
    .option(...topics)
    .option('--last <n>', 'take a slice for tests: the last N records of each partition', integer)
    .option('--since <time>', 'take a slice for tests: the records since a date, or 2h for two hours ago')
    .option('--full', 'copy all records again, instead of only the new ones')
    .option(...SCHEMAS_TOPIC)
    .action(run((actions) => actions.backup));

  const offline = (name: string): Command =>
    backup.command(name).argument('<location>', location).option('-J, --json', 'print JSON');

  offline('list')
    .description('list the backups in a location')
    .action(run((actions) => actions.listBackups));

  offline('verify')
    .description('read every object in the backups, or in a tiered storage bucket, and report the damaged ones')
    .option('--backup <id>', 'only this backup')
    .action(run((actions) => actions.verifyBackups));

  withDryRun(offline('prune'))
    .description('delete old backups, after verifying the backups that will be kept')
    .option('--keep <n>', 'keep this many of the newest backups', integer)
    .option('--keep-since <time>', 'keep what a restore to this time or later needs: a date, or 30d for 30 days ago')
    .action(run((actions) => actions.pruneBackups));

  withChangeOptions(program.command('restore'))
    .description('restore topics at their original offsets, from backups or a tiered storage bucket')
    .requiredOption('--from <location>', location)
    .option('--at <time>', 'restore to this point in time: a date, or 5m for five minutes ago')
    .option('--end-offset <partition=n>', 'end a partition before this offset, such as orders-0=100', collect)
    .option('--backup <id>', 'use this backup (default: the latest, or the one that covers --at)')
    .option(...topics)
    .option('--rename <old=new>', 'restore a topic under another name', collect)
    .option('-c, --config <key=value>', 'override a topic config, such as retention.ms=-1', collect)
    .option('-r, --replication-factor <n>', 'number of replicas (default: the cluster default)', integer)
    .option('--no-schemas', 'leave the schema registry as it is')
    .option('--all-acls', 'also restore quotas, and the ACLs that reach beyond the restored topics and groups')
    .option('--no-history', 'skip the group and transaction history and delayed messages, if they are damaged')
    .option('--allow-expired', "restore even though records are older than their topic's retention")
    .option('--skip-active-groups', 'restore even though groups with members will not get their offsets')
    .option(...SCHEMAS_TOPIC)
    .option(
      '--partitions <topic=n>',
      "when restoring from tiered storage, a topic's original number of partitions",
      collect,
    )
    .option(
      '--partial-transactions',
      'when restoring from tiered storage, also restore transactions that were only partly uploaded',
    )
    .action(run((actions) => actions.restore));
}

function addProduceCommand(program: Command, run: Run): void {
  const produce = withClientOptions(program.command('produce'))
    .summary('send each line of standard input as a record')
    .description('send each line of standard input as a record; --json reads what consume --json or kcat -J prints')
    .argument('<topic>')
    .argument('[file...]', 'send each file as one record instead; - stands for all of standard input')
    .option('--key-field <name>', 'take the key from this CSV column, or this field of a JSON value')
    .option('-p, --partition <n>', 'the partition (default: chosen by key, or at random)', integer)
    .option('--same-partition', 'with --json, send each line to its "partition"')
    .option('--new-timestamps', 'with --json, use the current time instead of each "timestamp"')
    .option('--allow-expired', "with --json, also send records that are older than the topic's retention")
    .option('-k, --key <text>', 'the key of every record')
    .option('-K, --key-delimiter <text>', 'the separator between key and value')
    .option(
      '-D, --delimiter <text>',
      'the record delimiter (default: a line break), or with --csv the column delimiter (default: detected)',
    )
    .option(
      '-H, --header <key=value>',
      'a header to add to every record; with --json, it replaces those of that name',
      collect,
    )
    .option(
      '-z, --compression <codec>',
      'none, gzip, snappy, lz4 or zstd',
      choice('none', 'gzip', 'snappy', 'lz4', 'zstd'),
    )
    .option('--acks <n>', 'all or 1', 'all')
    .option('--skip-rejected', 'report and skip records that the topic or schema rejects, instead of stopping')
    .option('--resume <file>', 'continue a stopped run with the same input; its error message names the file')
    .option('--delay <duration>', 'deliver the records after this time, such as 90s or 2h, and print their IDs')
    .option('--at <date>', 'deliver the records at this time, such as 2030-01-31T09:00Z, and print their IDs')
    .option('-Z, --empty-as-null', 'send empty keys and values as null')
    .option('--schema <subject>', 'encode JSON values with a schema: SUBJECT, SUBJECT@VERSION or a schema ID')
    .option('--key-schema <subject>', 'encode JSON keys with a schema; takes the same values as --schema')
    .option('--time-zone <zone>', 'with --schema, the zone of timestamps without one, such as UTC');
  withPlainSchemaOptions(produce)
    .optionsGroup('CSV options:')
    .option('--csv', 'read CSV with a header row, and send each row as a JSON object')
    .option('--header-line <n>', 'the line of the header row (default: detected)', integer)
    .option('--null-text <text>', 'the text of a cell that is null, such as NULL')
    .action(run((actions) => actions.produce));

  withChangeOptions(program.command('cancel'))
    .description('cancel delayed messages')
    .argument('<id...>', 'the IDs printed by samsa produce --delay')
    .action(run((actions) => actions.cancel));
}

function addConsumeCommands(program: Command, run: Run): void {
  withMessageOptions(withClientOptions(program.command('consume')))
    .description('print records')
    .argument('<topic...>')
    .option(
      '-o, --offset <where>',
      'earliest, latest, an offset, -N, s@MILLISECONDS, a date, or a relative time such as 5m; also e@TIME to stop before that time',
      collect,
    )
    .addOption(
      new Option('--from-beginning', 'the same as --offset earliest, which is the default').conflicts('offset'),
    )
    .option('-c, --count <n>', 'exit after this many records', integer)
    .option('-e, --exit-at-end', 'exit at the end of the partitions')
    .option('-G, --group <id>', 'read as a member of this consumer group, and commit printed records')
    .action(run((actions) => actions.consume));
  withMessageOptions(withClientOptions(program.command('tail')))
    .description('print the last records of each partition, then new ones')
    .argument('<topic...>')
    .option('-n, --lines <n>', 'number of records per partition', integer, 10)
    .option('--no-follow', 'exit after printing the last records instead of waiting for new ones')
    .action(run((actions) => actions.tail));
}

function withAclOptions(command: Command): Command {
  return command
    .option('--topic <name>', "a topic, or '*'")
    .option('--group <id>', "a group, or '*'")
    .option('--transactional-id <id>', "a transactional ID, or '*'")
    .option('--delegation-token <id>', "a delegation token, or '*'")
    .option('--user <name>', 'a user on whose behalf delegation tokens are created or described')
    .option('--cluster', 'the cluster')
    .option('--prefix', 'treat the resource name as a prefix')
    .option('--principal <name>', 'User:alice, or alice')
    .option('--host <address>', "the client's address (default: any)")
    .option('-o, --operation <name>', 'read, write, create, describe, alter, delete, all …', collect)
    .option('--deny', 'use DENY rules instead of ALLOW rules');
}

function withPlainSchemaOptions(command: Command): Command {
  return command
    .option(
      '--plain-schema <schema>',
      'the schema of values without a schema ID: a .proto file, a descriptor set, an .avsc file or a subject',
    )
    .option('--plain-key-schema <schema>', 'the same for keys')
    .option('--proto-message <name>', 'the Protobuf message type of the values, if the schema has several')
    .option('--key-proto-message <name>', 'the same for keys')
    .addOption(
      new Option('--framing <name>', 'what precedes the data of a value; needed to write it').choices(FRAMINGS),
    )
    .addOption(new Option('--key-framing <name>', 'the same for keys').choices(FRAMINGS))
    .option(...PROTO_PATH)
    .option(...SCHEMAS_TOPIC);
}

function withMessageOptions(command: Command): Command {
  command
    .option('-p, --partition <n>', 'only this partition', (text, earlier: number[] = []) => [...earlier, integer(text)])
    .option(
      '-f, --format <text>',
      "kcat's tokens: %s value, %k key, %t topic, %p partition, %o offset, %T time, %h headers",
      '%s\\n',
    )
    .option('-Z, --null-keys', 'print a missing key as NULL, like a missing value')
    .option('--search <terms>', 'print only records that match, as in the console: words, field:value, /regex/')
    .option(
      '--values <as>',
      'how --json prints values: text, json, base64, or decoded (JSON if there is a schema, else text)',
      choice('text', 'json', 'base64', 'decoded'),
      'text',
    )
    .option('--decode', 'print keys and values that have a schema as JSON (default, except with --json)')
    .option('--no-decode', 'print keys and values as raw bytes')
    .option(
      '--isolation <level>',
      'read_committed (default) or read_uncommitted',
      choice('read_uncommitted', 'read_committed'),
    );
  return withPlainSchemaOptions(command);
}

/**
 * Returns the standard streams and abort signals of the current process. For a command that can be interrupted, the
 * first SIGINT or SIGTERM aborts the command, and a second one terminates the process.
 */
export function processEnvironment(): ClientEnvironment {
  const controller = new AbortController();
  const endOutput = (): void => controller.abort(new OutputEnded('standard output was closed'));
  const stdout = standardOutput(endOutput);

  let stopSignals: StopSignals | undefined;
  let reportForcedExit: (() => void) | undefined;
  const forceExit = (name: Parameters<typeof exitCodeOf>[0]): void => {
    try {
      reportForcedExit?.();
    } finally {
      // Unlike `process.exit`, the signal does not wait for a blocked DNS lookup or file operation.
      stopSignals?.dispose();
      process.kill(process.pid, name);
      // The first process of a container is immune to it.
      process.exit(exitCodeOf(name));
    }
  };

  const signal: ClientEnvironment['signal'] = (onForcedExit) => {
    reportForcedExit = onForcedExit ?? reportForcedExit;
    stopSignals ??= new StopSignals(process, () => controller.abort(), forceExit);
    return controller.signal;
  };
  const printSignal: ClientEnvironment['printSignal'] = (onForcedExit) => {
    watchOutputReader(process.stdout.fd, endOutput);
    return signal(onForcedExit);
  };
  const { env, stdin, stderr } = process;
  return { env, stdin, stdout, stderr, signal, printSignal };
}

function choice(...allowed: readonly string[]): (text: string) => string {
  return (text) => {
    if (!allowed.includes(text)) throw new InvalidArgumentError(`'${text}' is not one of ${allowed.join(', ')}.`);
    return text;
  };
}

const TOPICS = ['[topic...]', "names, or patterns such as 'orders*' (default: all topics)"] as const;
const PARTITION = ['-p, --partition <n>', 'only this partition', integer] as const;

function addAdminCommands(cluster: Command, run: Run): void {
  addMoveCommands(cluster, run);
  withChangeOptions(cluster.command('elect'))
    .description('elect the preferred leader (the first replica) of each partition')
    .argument(...TOPICS)
    .option(...PARTITION)
    .option('--unclean', 'elect any live replica for leaderless partitions; this can lose acknowledged records')
    .option('--yes', 'skip the confirmation prompt for an unclean election')
    .action(run((actions) => actions.elect));
  withChangeOptions(cluster.command('accept-loss'))
    .description('give up lost or corrupt records, so that their partitions work again')
    .argument(...TOPICS)
    .option(...PARTITION)
    .option('--yes', 'skip the confirmation prompt')
    .action(run((actions) => actions.acceptLoss));
  withChangeOptions(cluster.command('abort-hanging'))
    .description('abort open transactions that their coordinator has lost')
    .argument(...TOPICS)
    .option(...PARTITION)
    .option('--yes', 'skip the confirmation prompt')
    .action(run((actions) => actions.abortHanging));
  addControllerCommands(cluster, run);
  addFeatureCommands(cluster, run);
  addThrottleCommands(cluster, run);
}

function addMoveCommands(cluster: Command, run: Run): void {
  const moves = cluster.command('moves').description('list, start and cancel partition reassignments');
  withClientOptions(moves.command('list', { isDefault: true }))
    .description('show ongoing reassignments and their progress (default)')
    .action(run((actions) => actions.listMoves));
  withMoveOptions(withClientOptions(moves.command('start')))
    .description('reassign partitions and wait until the new replicas are in sync')
    .argument(
      '[partition=brokers...]',
      'the new assignments, such as orders-0=2,3; the first broker is the preferred leader',
    )
    .option('-f, --file <path>', 'a kafka-reassign-partitions JSON file, or - for standard input')
    .action(run((actions) => actions.startMoves));
  withChangeOptions(moves.command('cancel'))
    .description('cancel reassignments and restore the original replicas')
    .argument(...TOPICS)
    .option(...PARTITION)
    .action(run((actions) => actions.cancelMoves));
}

function addControllerCommands(cluster: Command, run: Run): void {
  const controllers = cluster.command('controllers').description('list controllers, and add or remove voters');
  withClientOptions(controllers.command('list', { isDefault: true }))
    .description('show voting and non-voting controllers (default)')
    .action(run((actions) => actions.showControllers));
  withChangeOptions(controllers.command('add'))
    .description('make a running controller a voter')
    .argument('<id>', 'its node.id', integer)
    .argument('[host:port]', "the node's controller listener; required only if the node is not a broker")
    .action(run((actions) => actions.addVoter));
  withChangeOptions(controllers.command('remove'))
    .description('remove a voter; use `samsa cluster remove` to remove the node entirely')
    .argument('<id>', 'its node.id', integer)
    .action(run((actions) => actions.removeVoter));
}

function addFeatureCommands(cluster: Command, run: Run): void {
  const features = cluster.command('features').description('show, upgrade and downgrade feature levels');
  withClientOptions(features.command('describe', { isDefault: true }))
    .description('show supported and current feature levels (default)')
    .action(run((actions) => actions.describeFeatures));
  const change = (direction: 'upgrade' | 'downgrade', example: string): Command =>
    withChangeOptions(features.command(direction))
      .argument('[feature=level...]', `such as ${example}`)
      .option('--release <version>', 'use the feature levels of an Apache Kafka release, such as 4.4')
      .action(run((actions) => (session, pairs, flags) => actions.setFeatures(session, direction, pairs, flags)));
  change('upgrade', 'kraft.version=1').description('raise feature levels; most upgrades are irreversible');
  change('downgrade', 'share.version=0')
    .description('lower feature levels; level 0 turns a feature off')
    .option('--unsafe', 'downgrade even if metadata would be lost');
}

function addThrottleCommands(cluster: Command, run: Run): void {
  const throttle = cluster.command('throttle').description('show, set and remove replication throttles');
  withClientOptions(throttle.command('show', { isDefault: true }))
    .description('show broker throttle rates and the throttled replicas (default)')
    .action(run((actions) => actions.showThrottles));
  withChangeOptions(throttle.command('set'))
    .description('throttle ongoing reassignments')
    .argument('<size>', 'maximum replication rate per broker in bytes per second, such as 20MB')
    .option(
      '-t, --topic <topic>',
      'also throttle all replicas of these topics while they catch up; a name or a pattern',
      collect,
    )
    .action(run((actions) => actions.throttle));
  withChangeOptions(throttle.command('remove'))
    .description('remove the throttles of all live brokers and all topics')
    .option('-t, --topic <topic>', 'remove only the throttles of this topic (a name or a pattern)', collect)
    .action(run((actions) => actions.unthrottle));
}

/**
 * Returns a Commander action for a CLI command. The action opens a session to the cluster that the flags specify, and
 * then calls the command's implementation with the session, the command-line arguments and the flags.
 */
type Run = (
  select: (actions: typeof Actions) => (session: Session, ...args: never[]) => Promise<unknown>,
) => (this: Command) => Promise<void>;

function withClientOptions(command: Command): Command {
  const option = (flags: string, description: string) =>
    new Option(flags, description).helpGroup('Connection options:');
  return command
    .addOption(
      option(
        '-b, --bootstrap-server <host:port,…>',
        'the cluster (default: SAMSA_BOOTSTRAP_SERVER, or localhost:9092)',
      ),
    )
    .addOption(
      option(
        '--command-config <file>',
        "a file of client properties, as for Kafka's tools (default: SAMSA_COMMAND_CONFIG)",
      ),
    )
    .addOption(option('-X, --set <key=value>', 'one client property, such as security.protocol=SSL').argParser(collect))
    .option('-J, --json', 'print JSON')
    .showHelpAfterError('See --help for usage.');
}

function withChangeOptions(command: Command): Command {
  return withDryRun(withClientOptions(command));
}

function withDryRun(command: Command): Command {
  return command.option('--dry-run', 'only show what would change');
}

function withMoveOptions(command: Command): Command {
  return withDryRun(command).option(
    '--throttle <size>',
    'maximum replication rate per broker in bytes per second',
    '50MB',
  );
}

function integer(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError(`'${text}' is not a whole number.`);
  return Number(text);
}
