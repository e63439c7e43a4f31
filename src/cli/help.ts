/** The layout of `--help`: commands grouped by task, and examples for every command. */
import { type Command, Help } from 'commander';

/** For each command, the headings under which `--help` groups its subcommands, in display order. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '': {
    'Everyday commands:': 'start topic produce consume tail group',
    'Schemas, configs and security:': 'schema config user acl',
    'Operations and troubleshooting:': 'cluster doctor clients trace dump-log',
    'Shell and help:': 'completion help',
    'Experimental commands:': 'chaos queue cancel backup restore mirror',
    'Low-level tools:': 'info format wire',
  },
  cluster: {
    'Inspect the cluster:': 'describe quorum log-dirs',
    'Scale and repair:': 'balance remove replace recover accept-loss abort-hanging',
    'Advanced commands:': 'moves throttle elect controllers features help',
  },
};

/**
 * The usage examples for each command. A command that is not listed here shows the first example of each of its
 * subcommands.
 */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  '': [
    'samsa',
    'samsa --port 19092 --http-port 18082 --data-dir ./kafka-data',
    'samsa topic create orders',
    'echo hello | samsa produce orders',
    'samsa tail orders',
  ],
  start: [
    'samsa start --port 19092 --http-port 8082',
    'samsa start server.properties --set log.retention.ms=7d',
    'samsa start --brokers 3 --data-dir ./cluster',
    'samsa start --join kafka1.example.com',
    'samsa start --test --init samsa.yaml',
  ],
  chaos: [
    'samsa chaos',
    'samsa chaos --init orders.yaml -- python billing.py',
    'samsa chaos --init orders.yaml --exactly-once --junit chaos.xml -- java -jar billing.jar',
    "samsa chaos --init orders.yaml --before 'rm -f billing.db' --state 'sqlite3 billing.db .dump' -- python billing.py",
  ],
  'topic list': ['samsa topic list', 'samsa topic list --internal --json'],
  'topic describe': ['samsa topic describe orders'],
  'topic create': [
    'samsa topic create orders --partitions 6 --config retention.ms=7d',
    'samsa topic create prices --config cleanup.policy=compact --if-not-exists',
  ],
  'topic alter': [
    'samsa topic alter orders --partitions 12 --config retention.bytes=10GB',
    "samsa topic alter 'orders*' --replication-factor 3 --dry-run",
  ],
  'topic empty': ['samsa topic empty orders', 'samsa topic empty orders --before 7d --dry-run'],
  'topic delete': ['samsa topic delete orders', 'samsa topic delete orders prices --if-exists --yes'],
  produce: [
    'echo hello | samsa produce orders',
    'samsa produce orders --key-delimiter : < lines.txt',
    'samsa produce orders --csv --key-field id < orders.csv',
    'samsa produce orders --json -X partitioner=consistent_random < failed.jsonl',
    `echo '{"id":1}' | samsa produce orders --schema orders-value`,
    'echo reminder | samsa produce emails --delay 2h',
  ],
  consume: [
    'samsa consume orders --exit-at-end',
    "samsa consume orders --offset 5m --format '%p:%o %k=%s\\n'",
    'samsa consume orders --group billing',
  ],
  tail: ['samsa tail orders', 'samsa tail orders --lines 3 --no-follow'],
  'group list': ['samsa group list', 'samsa group list --type consumer --state Stable'],
  'group describe': ['samsa group describe billing'],
  'group reset': [
    'samsa group reset billing --to earliest',
    'samsa group reset billing --topic orders:1 --to 10',
    'samsa group reset billing --to 2026-01-31T12:00:00Z --topic orders --dry-run',
  ],
  'group delete': ['samsa group delete billing'],
  'group delete-offsets': ['samsa group delete-offsets billing --topic orders'],
  'queue list': ['samsa queue list'],
  'queue dead-letters': ['samsa queue dead-letters emails --limit 10'],
  'queue retry': ['samsa queue retry emails 0:17', 'samsa queue retry emails --all'],
  'queue discard': ['samsa queue discard emails 0:17', 'samsa queue discard emails --all'],
  cancel: ['samsa cancel "$(echo reminder | samsa produce emails --delay 2h)"'],
  'schema list': ['samsa schema list'],
  'schema show': ['samsa schema show orders-value', 'samsa schema show orders-value@1 > order.avsc'],
  'schema register': [
    'samsa schema register orders-value order.avsc',
    'samsa schema register users-value user.json --type json',
    'samsa schema register carts-value cart.proto --reference item.proto=items-value@1',
  ],
  'schema check': ['samsa schema check orders-value order.avsc'],
  'schema delete': ['samsa schema delete orders-value@2', 'samsa schema delete orders-value --permanent'],
  'schema use': [
    'samsa schema use payments payment.proto --proto-message shop.Payment',
    'samsa schema use payments --none',
  ],
  'schema compatibility': ['samsa schema compatibility orders-value full'],
  'config get': ['samsa config get topic orders', 'samsa config get broker 1 --all'],
  'config set': [
    'samsa config set topic orders retention.ms=7d max.message.bytes=2MB',
    'samsa config set broker-logger 1 root=DEBUG',
  ],
  'config unset': ['samsa config unset topic orders retention.ms'],
  'user list': ['samsa user list'],
  'user add': ['samsa user add alice < password.txt'],
  'user remove': ['samsa user remove alice'],
  'user quota': ['samsa user quota --user alice producer_byte_rate=1MB', 'samsa user quota'],
  'acl list': ['samsa acl list --principal alice'],
  'acl add': [
    'samsa acl add --principal alice --topic orders --operation read,write',
    'samsa acl add --principal alice --group billing- --prefix --operation read',
  ],
  'acl remove': ['samsa acl remove --principal alice --topic orders'],
  'cluster describe': ['samsa cluster'],
  'cluster quorum': ['samsa cluster quorum'],
  'cluster log-dirs': ['samsa cluster log-dirs'],
  'cluster balance': ['samsa cluster balance --dry-run', 'samsa cluster balance --throttle 20MB'],
  'cluster remove': ['samsa cluster remove 4'],
  'cluster replace': ['samsa cluster replace 2'],
  'cluster recover': ['samsa cluster recover server.properties --dry-run'],
  'cluster moves list': ['samsa cluster moves'],
  'cluster moves start': ['samsa cluster moves start orders-0=2,3', 'samsa cluster moves start --file plan.json'],
  'cluster moves cancel': ['samsa cluster moves cancel orders'],
  'cluster throttle show': ['samsa cluster throttle'],
  'cluster throttle set': ['samsa cluster throttle set 20MB'],
  'cluster throttle remove': ['samsa cluster throttle remove'],
  'cluster accept-loss': ['samsa cluster accept-loss --dry-run', 'samsa cluster accept-loss orders'],
  'cluster abort-hanging': ['samsa cluster abort-hanging --dry-run', 'samsa cluster abort-hanging orders'],
  'cluster elect': ['samsa cluster elect', 'samsa cluster elect orders --partition 0 --unclean --dry-run'],
  'cluster controllers list': ['samsa cluster controllers'],
  'cluster controllers add': ['samsa cluster controllers add 4'],
  'cluster controllers remove': ['samsa cluster controllers remove 4'],
  'cluster features describe': ['samsa cluster features'],
  'cluster features upgrade': ['samsa cluster features upgrade --release 4.4 --dry-run'],
  'cluster features downgrade': ['samsa cluster features downgrade share.version=0'],
  'backup create': ['samsa backup --to s3://backups/kafka', "samsa backup --to ./backups --topics 'orders*'"],
  'backup list': ['samsa backup list s3://backups/kafka'],
  'backup verify': ['samsa backup verify s3://backups/kafka'],
  'backup prune': ['samsa backup prune s3://backups/kafka --keep-since 30d'],
  restore: [
    'samsa restore --from s3://backups/kafka',
    'samsa restore --from ./backups --topics orders --at 2h --rename orders=orders-restored',
  ],
  'mirror start': ["samsa mirror start old --from kafka1.example.com:9092 --topics 'orders*'"],
  'mirror status': ['samsa mirror status old'],
  'mirror promote': ['samsa mirror promote old --timeout 5m'],
  'mirror stop': ['samsa mirror stop old'],
  format: [
    'samsa format server.properties',
    "samsa format --brokers 3 --add-scram 'SCRAM-SHA-512=[name=admin,password=change-me]'",
  ],
  doctor: ['samsa doctor kafka1.example.com:9092', 'samsa doctor localhost:9093 --command-config client.properties'],
  clients: ['samsa clients'],
  trace: ['samsa trace --topic orders', 'samsa trace --client billing --api OffsetCommit --verbose --duration 30s'],
  info: ['samsa info --data-dir ./kafka-data'],
  'dump-log': [
    'samsa dump-log samsa-data/orders-0 --print-data-log',
    'samsa dump-log samsa-data/__cluster_metadata-0 --cluster-metadata-decoder',
  ],
  wire: [`echo '{"name":"MetadataRequest","version":0,"hex":"00000000"}' | samsa wire`],
  completion: ['samsa completion bash > ~/.local/share/bash-completion/completions/samsa'],
};

/** Adds command groups and usage examples to the help output. Call this after all commands have been declared. */
export function addHelp(command: Command, path = ''): void {
  const groups = Object.entries(GROUPS[path] ?? {}).map(([heading, names]) => ({ heading, names: names.split(' ') }));
  const order = groups.flatMap(({ names }) => names);
  const help = new Help();
  command.configureHelp({
    visibleCommands(parent) {
      const visible = help.visibleCommands(parent);
      for (const each of visible) {
        each.helpGroup(groups.find(({ names }) => names.includes(each.name()))?.heading ?? 'Commands:');
      }
      return visible.sort((a, b) => order.indexOf(a.name()) - order.indexOf(b.name()));
    },
    subcommandTerm: (each) => each.name(),
    // By default, Commander lists help groups in the order in which they were declared. Order them by their visible
    // items instead, with ungrouped options first.
    groupItems(_declared, visible, headingOf) {
      const entries = [...help.groupItems(visible, visible, headingOf)];
      return new Map(entries.sort(([a], [b]) => Number(b === 'Options:') - Number(a === 'Options:')));
    },
  });
  const examples = examplesOf(command, path).map((line) => `  ${line}`);
  if (examples.length > 0) command.addHelpText('after', `\nExamples:\n${examples.join('\n')}`);
  for (const each of command.commands) addHelp(each, pathOf(path, each));
}

function examplesOf(command: Command, path: string): readonly string[] {
  return EXAMPLES[path] ?? command.commands.flatMap((each) => examplesOf(each, pathOf(path, each)).slice(0, 1));
}

function pathOf(parentPath: string, command: Command): string {
  return `${parentPath} ${command.name()}`.trim();
}
