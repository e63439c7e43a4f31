/** Intentional differences in Admin client results, with reasons. */
interface KnownDifference {
  readonly why: string;
  isIt(what: string, ours: string, theirs: string): boolean;
}

export const knownDifferences: KnownDifference[] = [
  {
    why: 'Apache Kafka has no message for this error; Samsa names the topic',
    isIt: (_what, ours, theirs) => theirs === 'UnknownTopicOrPartitionException: ' && ours.startsWith(theirs),
  },
  {
    why: 'for an unparsable list of limits, Apache Kafka returns a Java exception message',
    isIt: (_what, ours, theirs) =>
      theirs.includes(`${unparsed}: begin 0`) &&
      ours.replaceAll(wrongLimits, '!') === theirs.replaceAll(wrongLimits, '!'),
  },
  {
    why: 'for too large a change of a thread count, Apache Kafka wraps the message in two Java exceptions',
    isIt: (_what, ours, theirs) => ours !== theirs && ours === theirs.replaceAll(wrappedThreads, '$1'),
  },
  {
    why: 'with several invalid configs both report one, Apache Kafka the first in hash order',
    isIt: (_what, ours, theirs) =>
      namedConfigs(ours) !== namedConfigs(theirs) &&
      ours.replaceAll(wrongConfig, '!') === theirs.replaceAll(wrongConfig, '!'),
  },
];

const unparsed = "Error parsing configuration property 'max.connections.per.ip.overrides'";
/** Matches the error message of either broker. */
const wrongLimits =
  /InvalidRequestException: (?:max\.connections\.per\.ip\.overrides: .*? with integer limits\.|Error parsing configuration property .*? length \d+)/g;

const wrappedThreads =
  /Invalid value org\.apache\.kafka\.common\.config\.ConfigException: (Dynamic thread count update validation failed .*?) for configuration Invalid dynamic configuration/g;

const wrongConfig =
  /InvalidConfigurationException: (?:.*? configuration (\S+): |Can't (?:APPEND|SUBTRACT) to key (\S+) |Unknown topic config name: (\S+?)\b(?=[,}]|$)).*?(?=, [^ ]+=|}|$)/g;

function namedConfigs(response: string) {
  return JSON.stringify(
    Array.from(response.matchAll(wrongConfig), ([, ...keys]) => keys.find((key) => key !== undefined)),
  );
}
