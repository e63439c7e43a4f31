/**
 * Each user in `users.ts` sends each request in `cases.ts` to the broker and controller listeners. Samsa must allow,
 * deny and hide the same things as Apache Kafka. The suite fails if a listener offers an API that has no case.
 *
 * Requests use the oldest and the newest version, and those in which the rules change. The suite compares errors,
 * listed names, topic IDs, offsets and authorized operations.
 *
 * - `--recorded`: compares with `expected.txt`, and needs no Java
 * - `--record`: writes Apache Kafka's responses to that file
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { apis, errorName, inVersions, messageNamed } from 'samsa-kafka/protocol';
import { test } from 'vitest';
import type { Field } from '../../../protocol/schema/table.ts';
import type { Kind } from '../../harness/broker-process.ts';
import type { ResponseOf } from '../../harness/raw/connection.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { type CaseOptions, casesOf } from './cases.ts';
import { knownDifferences } from './known-differences.ts';
import { type User, users } from './users.ts';
import { logIn, populate, startGuarded } from './world.ts';

const expectedFile = new URL('expected.txt', import.meta.url);
const NAMES = /^(name|topic|topicName|groupId|transactionalId|resourceName|resourceType|key|principalName)$/;
/** Matches the names of list fields that are compared only by whether they are empty. Their contents are ignored. */
const FILLED = /^(configs|members|brokers|nodes|acls|apiKeys|currentVoters|records)$/;
const IGNORED =
  /^(nodeEndpoints|supportedFeatures|finalizedFeatures|abortedTransactions|acquiredRecords|activeProducers|unknownTaggedFields)$/;
const OF_ONE_USER = /-u\d+$/;
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA';

/** The summary of each response, by case and then by user. */
type Responses = Map<string, Map<string, string>>;

const options = suiteOptions({ record: { type: 'boolean' }, recorded: { type: 'boolean' } });

if (options.record) {
  test("Apache Kafka's responses are recorded", async () => {
    writeFileSync(expectedFile, asText(await responsesOf('kafka')));
  });
} else {
  test(`the requests of ${users.length} users are allowed, denied and hidden as by Apache Kafka`, async () => {
    const theirs = options.recorded ? fromText(readFileSync(expectedFile, 'utf8')) : await responsesOf('kafka');
    compare(await responsesOf('samsa'), theirs);
  });
}

async function responsesOf(kind: Kind) {
  const { broker, ports } = await startGuarded(kind);
  try {
    const world = await populate(ports);
    const namesById = new Map(Object.entries(world.topicIds).map(([name, id]) => [id, name]));
    const responses: Responses = new Map();
    for (const [listener, port] of Object.entries(ports)) {
      const offered = await offeredBy(port);
      const covered = new Set<string>();
      for (const user of users) {
        let raw = await logIn(port, user);
        for (const each of casesOf(user, world)) {
          if (each.only === undefined ? !offered.has(each.api) : each.only !== listener) continue;
          covered.add(each.api);
          for (const version of each.versions ?? offered.get(each.api)!) {
            const body = fitted(each.body, messageNamed(`${each.api}Request`)!.fields, version) as typeof each.body;
            const response = await raw.requestOrClosed(each.api, version, body);
            const name = [listener, each.api, `v${version}`, each.what].filter(Boolean).join(' ');
            if (!responses.has(name)) responses.set(name, new Map());
            responses
              .get(name)!
              .set(user.name, response === 'closed' ? response : summary(response, each, user, namesById));
            if (response !== 'closed' && !each.endsLogin) continue;
            raw.close();
            raw = await logIn(port, user);
          }
        }
        raw.close();
      }
      const missing = [...offered.keys()].filter((api) => !covered.has(api));
      if (missing.length > 0) throw new Error(`the ${listener} of ${kind} offers APIs without a case: ${missing}`);
    }
    return responses;
  } finally {
    await broker.close();
  }
}

/** The oldest and newest version of each API that a listener supports. */
async function offeredBy(port: number) {
  const raw = await logIn(port, users[0]!);
  const { apiKeys } = await raw.request('ApiVersions', 0, {});
  raw.close();
  const nameOf = (key: number) =>
    Object.values(apis)
      .find(({ request }) => request.apiKey === key)!
      .request.name.replace(/Request$/, '');
  return new Map(
    apiKeys.map(({ apiKey, minVersion, maxVersion }) => [nameOf(apiKey), [...new Set([minVersion, maxVersion])]]),
  );
}

/** Returns `value` without the fields that do not exist in the given API version. */
function fitted(value: unknown, fields: Field['element'], version: number): unknown {
  if (Array.isArray(value)) return value.map((each) => fitted(each, fields, version));
  if (value === null || typeof value !== 'object' || typeof fields !== 'object') return value;
  const kept = Object.entries(value).filter(([name]) => name in fields && inVersions(fields[name]!.versions, version));
  return Object.fromEntries(
    kept.map(([name, each]) => [name, fitted(each, fields[name]!.element ?? fields[name]!.fields, version)]),
  );
}

/**
 * Summarizes what a response allows, denies and reveals: errors, names, topic IDs and authorized operations. Lists are
 * sorted.
 */
function summary(
  response: object,
  { isList, isErrorOnly, isCreation }: CaseOptions,
  user: User,
  namesById: Map<string, string>,
) {
  const isOfOthers = (entry: object) =>
    Object.values(entry).some((each) => typeof each === 'string' && (OF_ONE_USER.test(each) || each.startsWith('__')));
  const shown = (field: string, value: unknown): string[] => {
    if (value === null || IGNORED.test(field)) return [];
    if (/rrorCode$/.test(field)) {
      return value === 0 ? [] : [`${field === 'errorCode' ? '' : `${field}=`}${errorName(Number(value))}`];
    }
    if (/uthorizedOperations$/.test(field)) return value === -(2 ** 31) ? [] : [`${field}=${value}`];
    if (field === 'topicId') return value === NO_ID ? [] : [`id=${namesById.get(String(value)) ?? 'other'}`];
    if (field === 'committedOffset') return [`offset=${value}`];
    if (FILLED.test(field)) return (value as ArrayLike<unknown>).length > 0 ? [field] : [];
    if (typeof value !== 'object') return NAMES.test(field) && value !== '' ? [String(value)] : [];
    if (!Array.isArray(value) || typeof value[0] !== 'object') return [];
    const entries = value.filter((entry) => !isList || !isOfOthers(entry));
    return entries.length === 0 ? [] : [`${field}[${entries.map(struct).sort().join(', ')}]`];
  };
  const struct = (value: object): string =>
    Object.entries(value)
      .flatMap(([field, each]) => shown(field, each))
      .join(' ') || 'ok';
  if (isErrorOnly) {
    return (
      struct(response)
        .match(/\b[A-Z]+_[A-Z_]+/g)
        ?.join(' ') ?? 'ok'
    );
  }
  if (isCreation) {
    return errorName((response as ResponseOf<'Metadata'>).topics[0]!.errorCode).replace(
      /NONE|LEADER_NOT_AVAILABLE|UNKNOWN_TOPIC_OR_PARTITION/,
      'created',
    );
  }
  return struct(response).replaceAll(new RegExp(`\\b${user.id}\\b`, 'g'), 'own');
}

/**
 * Formats each case, followed by one line per distinct response with the users who received it. The largest set of
 * users is shown as `others`.
 */
function asText(responses: Responses) {
  const lines = [...responses].flatMap(([name, byUser]) => {
    const groups = [...grouped(byUser)].sort(([, a], [, b]) => a.length - b.length);
    return [
      name,
      ...groups.map(
        ([response, names], at) => `\t${response}\t${at === groups.length - 1 ? 'others' : names.join(' ')}`,
      ),
    ];
  });
  return `${lines.join('\n')}\n`;
}

function fromText(text: string) {
  const cases = text
    .trimEnd()
    .split(/\n(?!\t)/)
    .map((block) => {
      const [name, ...lines] = block.split('\n');
      const groups = lines.map((line) => line.split('\t').slice(1));
      const responseOf = (user: string) =>
        (groups.find(([, names]) => names!.split(' ').includes(user)) ?? groups.at(-1)!)[0]!;
      return [name!, new Map(users.map((user) => [user.name, responseOf(user.name)]))] as const;
    });
  return new Map(cases);
}

/** Takes key-value pairs and returns a map from each distinct value to the keys that have it. */
function grouped(pairs: Iterable<[string, string]>) {
  const groups = new Map<string, string[]>();
  for (const [key, value] of pairs) groups.set(value, [...(groups.get(value) ?? []), key]);
  return groups;
}

function compare(ours: Responses, theirs: Responses) {
  const unused = new Set(knownDifferences);
  const problems: string[] = [];
  for (const name of new Set([...ours.keys(), ...theirs.keys()])) {
    const differences = users.flatMap((user): [string, string][] => {
      const responseIn = (responses: Responses) => responses.get(name)?.get(user.name) ?? 'not offered';
      const samsa = responseIn(ours);
      const kafka = responseIn(theirs);
      if (samsa === kafka) return [];
      const known = knownDifferences.find((each) => each.cases.test(name) && each.explains(samsa, kafka));
      if (known !== undefined) unused.delete(known);
      return known === undefined ? [[user.name, `\n  Samsa        ${samsa}\n  Apache Kafka ${kafka}`]] : [];
    });
    for (const [difference, names] of grouped(differences)) {
      problems.push(`${name}, for ${names.length} users: ${names.slice(0, 4).join(' ')}${difference}`);
    }
  }
  for (const { reason } of unused) problems.push(`a known difference no longer occurs: ${reason}`);
  assert.ok(problems.length === 0, problems.join('\n'));
  console.log(`${ours.size} requests per user`);
}
