/**
 * The simulations of `npm run test:simulation`, which `test/simulation/simulate.ts` implements. The nightly tier
 * draws new seeds. `npm test` and the release tier run fixed ones.
 *
 * - `does`: a one-line description for the list of simulations
 * - `seeds`: how many seeds the nightly tier runs. It should check at least 50,000 crash states (about 3,400 per seed),
 *   10,000 injected errors (about 2,200 per seed) and 1,000 `storage` histories.
 * - `short`: the arguments and environment variables in the release tier
 */
export const simulations = {
  cluster: {
    does: 'clients, crashes, power failures and broken links; no loss is excused',
    seeds: 4000,
    short: '--seeds 40',
  },
  flushes: { does: 'the same with frequent background flushes', seeds: 1000, short: '--seeds 20' },
  durable: {
    does: 'the same with more power failures of all machines at once',
    seeds: 1000,
    short: '--seeds 20',
  },
  unflushed: {
    does: 'the same with brokers that do not flush; only unavoidable losses are excused',
    seeds: 1000,
    short: '--seeds 20',
  },
  planned: {
    does: 'graceful restarts, elections and reassignments; only retriable errors are excused',
    seeds: 1000,
    short: '--seeds 20',
  },
  'power-cuts': {
    does: 'transactions on one durable broker that keeps losing power',
    seeds: 1000,
    short: '--seeds 20',
  },
  'crash-points': {
    does: 'one broker with two disks is killed, and loses power, at every file operation',
    seeds: 30,
    short: '--seeds 4 STRIDE=50',
  },
  'disk-errors': { does: 'the same, but every file operation fails once', seeds: 8, short: '--seeds 4 STRIDE=50' },
  refusals: {
    does: 'crash-points, but renames and removals fail for a while, or with EXDEV',
    seeds: 6,
    short: '--seeds 4 STRIDE=50',
  },
  'damaged-files': {
    does: 'the same, but every segment is lost, shortened or corrupted',
    seeds: 24,
    short: '--seeds 4 STRIDE=10',
  },
  'hand-overs': { does: 'the same, but Apache Kafka has used the directories', seeds: 100, short: '--seeds 4' },
  replica: {
    does: 'one log without a broker, crashed and damaged dozens of times in a row',
    seeds: 3000,
    short: '--seeds 50',
  },
  outages: {
    does: 'three replicas stop one after another, and return with damaged logs',
    seeds: 1000,
    short: '--seeds 20',
  },
  storage: {
    does: 'a cluster with retention, compaction, moves, failed flushes and lost files',
    seeds: 1000,
    short: '--seeds 20',
  },
  balancing: {
    does: 'a cluster that balances itself, while brokers join, crash and are lost',
    seeds: 250,
    short: '--seeds 6',
  },
  tiered: { does: 'the same with tiered topics, and a store that fails', seeds: 1000, short: '--seeds 20' },
  transactions: { does: 'transactions on one broker', seeds: 1000, short: '--seeds 20' },
  fencing: {
    does: 'transactional producers whose coordinators are paused and deposed',
    seeds: 1000,
    short: '--seeds 20',
  },
  mirror: { does: 'a mirror between two clusters that both fail, and its promotion', seeds: 250, short: '--seeds 6' },
  copies: {
    does: 'a queue that is restored, promoted, restarted and recreated, against a model',
    seeds: 250,
    short: '--seeds 10',
  },
  scheduler: {
    does: 'delayed messages, cancellations and long retries while brokers fail',
    seeds: 500,
    short: '--seeds 10',
  },
  queues: { does: 'a share group whose workers and brokers fail', seeds: 1000, short: '--seeds 20' },
  fairness: { does: 'share group members that fall behind on several partitions', seeds: 1000, short: '--seeds 50' },
  groups: {
    does: 'classic and KIP-848 consumers in one group, while topics change and the coordinator fails',
    seeds: 10000,
    short: '--seeds 500',
  },
  jobs: {
    does: 'queue() and the HTTP routes through weeks, restarts, restores, missing ACLs and replaced topics',
    seeds: 1000,
    short: '--seeds 20',
  },
  positions: {
    does: 'groups, transactions and share groups while logs lose their ends and clocks are wrong',
    seeds: 1000,
    short: '--seeds 30',
  },
  topics: { does: 'topics are created while nodes crash', seeds: 1000, short: '--seeds 20' },
  producers: { does: 'idempotent producers, and partitions with one replica', seeds: 1000, short: '--seeds 20' },
  quorum: { does: 'three controllers with their own files and connections', seeds: 1000, short: '--seeds 20' },
  raft: { does: 'quorums of 3 and 5 voters, Raft layer only', seeds: 20000, short: '--seeds 200' },
  planted: {
    does: 'clusters and queues with planted bugs, each of which must be found',
    seeds: 250,
    short: '--seeds 250',
  },
};
