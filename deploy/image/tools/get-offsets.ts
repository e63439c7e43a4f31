/** `kafka-get-offsets`. */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { UsageError } from '../../../src/cli/commands/arguments.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { CONNECTION, includeList, Options, print, type Tool, whenConnected } from './options.ts';

const OPTIONS = ['broker-list=', 'topic=', 'partitions=', 'topic-partitions=', 'time=', 'exclude-internal-topics'];
/** The names of the special timestamps −1, −2 and so on. */
const TIMES = ['latest', 'earliest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload'];

export const getOffsets: Tool = (args, environment) => {
  const options = new Options(args, [...CONNECTION, ...OPTIONS]);
  const named = TIMES.indexOf(options.optional('time') ?? 'latest');
  const timestamp = named < 0 ? options.integer('time')! : -1 - named;
  const filters = filtersOf(options);
  const servers = options.required('bootstrap-server', 'broker-list');
  return whenConnected({ servers, file: options.optional('command-config') }, environment, async (session) => {
    const selected = (await session.cluster.metadata(null)).topics
      .filter(({ isInternal }) => !(isInternal && options.has('exclude-internal-topics')))
      .flatMap(({ name, partitions }) => partitions.map((each) => ({ topic: name!, partition: each.partitionIndex })))
      .filter((each) => filters.some((matches) => matches(each)));
    if (selected.length === 0) {
      // Scripts that count records match "Could not match any topic-partitions" to treat a missing topic as empty.
      const message = 'Could not match any topic-partitions; check the names with kafka-topics --list';
      throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message);
    }
    const offsets = await listOffsets(session.cluster, selected, timestamp);
    // Kafka sorts by name, so partition 10 precedes partition 2.
    for (const each of selected.sort((a, b) => (partitionName(a) < partitionName(b) ? -1 : 1))) {
      const offset = offsets.get(partitionName(each))!;
      if (offset >= 0) print(session, `${each.topic}:${each.partition}:${offset}`);
    }
  });
};

function filtersOf(options: Options) {
  if (!options.has('topic-partitions')) {
    return (options.optional('partitions') ?? '').split(',').map((index) => filterOf(options.optional('topic'), index));
  }
  const rules = options.required(options.oneOf(['topic-partitions', 'topic', 'partitions'])).split(',');
  return rules.filter(Boolean).map((rule) => filterOf(...rule.split(':')));
}

/** @param range a partition, or a range such as `1-3`, `1-` or `-3`, which excludes its end */
function filterOf(topics?: string, range = ''): (each: TopicPartition) => boolean {
  if (!/^\d*-?\d*$/.test(range)) throw new UsageError(`${range} is not a partition or a range of partitions`);
  const pattern = includeList(topics || undefined);
  const [from, to] = /^\d+$/.test(range) ? [range, Number(range) + 1] : range.split('-');
  return ({ topic, partition }) => pattern.test(topic) && partition >= Number(from) && (!to || partition < Number(to));
}
