/**
 * Each user in `users.mjs` sends each request in `cases.mjs` to the broker and controller listeners. Samsa must allow,
 * deny and hide the same things as Apache Kafka. The suite fails if a listener offers an API that has no case.
 *
 * - `--recorded`: compares with `expected.txt`, and needs no Java
 * - `--record`: writes Apache Kafka's responses to that file
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { apis, errorName, inVersions, messageNamed } from 'samsa-kafka/protocol';
import { casesOf } from './cases.mjs';
import { knownDifferences } from './known-differences.mjs';
import { users } from './users.mjs';
import { logIn, populate, startGuarded } from './world.mjs';

const expectedFile = new URL('expected.txt', import.meta.url);
const NAMES = /^(name|topic|topicName|groupId|transactionalId|resourceName|resourceType|key|principalName)$/;
/** Matches the names of list fields that are compared only by whether they are empty. Their contents are ignored. */
const FILLED = /^(configs|members|brokers|nodes|acls|apiKeys|currentVoters|records)$/;
const IGNORED =
  /^(nodeEndpoints|supportedFeatures|finalizedFeatures|abortedTransactions|acquiredRecords|activeProducers|unknownTaggedFields)$/;
const OF_ONE_USER = /-u\d+$/;
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA';

/** Resolves with a map from each case to each user's response. */
async function responsesOf(kind) {
  const broker = await startGuarded(kind);
  try {
    const world = await populate(broker);
    const namesById = new Map(Object.entries(world.topicIds).map(([name, id]) => [id, name]));
    const responses = new Map();
    for (const [listener, port] of Object.entries(broker.ports)) {
      const offered = await offeredBy(port);
      const covered = new Set();
      for (const user of users) {
        let raw = await logIn(port, user);
        for (const each of casesOf(user, world)) {
          if (each.only === undefined ? !offered.has(each.api) : each.only !== listener) continue;
          covered.add(each.api);
          for (const version of each.versions ?? offered.get(each.api)) {
            const body = fitted(each.body, messageNamed(`${each.api}Request`).fields, version);
            const response = await raw.request(each.api, version, body);
            const name = [listener, each.api, `v${version}`, each.what].filter(Boolean).join(' ');
            if (!responses.has(name)) responses.set(name, new Map());
            responses
              .get(name)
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
    await broker.stop();
  }
}

/** The oldest and newest version of each API that a listener supports. */
async function offeredBy(port) {
  const raw = await logIn(port, users[0]);
  const { apiKeys } = await raw.request('ApiVersions', 0, {});
  raw.close();
  const nameOf = (key) =>
    Object.values(apis)
      .find(({ request }) => request.apiKey === key)
      .request.name.replace(/Request$/, '');
  return new Map(
    apiKeys.map(({ apiKey, minVersion, maxVersion }) => [nameOf(apiKey), [...new Set([minVersion, maxVersion])]]),
  );
}

/** Returns `value` without the fields that do not exist in the given API version. */
function fitted(value, fields, version) {
  if (Array.isArray(value)) return value.map((each) => fitted(each, fields, version));
  if (value === null || typeof fields !== 'object') return value;
  const kept = Object.entries(value).filter(([name]) => name in fields && inVersions(fields[name].versions, version));
  return Object.fromEntries(
    kept.map(([name, each]) => [name, fitted(each, fields[name].element ?? fields[name].fields, version)]),
  );
}

/**
 * Summarizes what a response allows, denies and reveals: errors, names, topic IDs and authorized operations. Lists are
 * sorted.
 */
function summary(response, { isList, isErrorOnly, isCreation }, user, namesById) {
  const isOfOthers = (entry) =>
    Object.values(entry).some((each) => typeof each === 'string' && (OF_ONE_USER.test(each) || each.startsWith('__')));
  const shown = (field, value) => {
    if (value === null || IGNORED.test(field)) return [];
    if (/rrorCode$/.test(field))
      return value === 0 ? [] : [`${field === 'errorCode' ? '' : `${field}=`}${errorName(value)}`];
    if (/uthorizedOperations$/.test(field)) return value === -(2 ** 31) ? [] : [`${field}=${value}`];
    if (field === 'topicId') return value === NO_ID ? [] : [`id=${namesById.get(value) ?? 'other'}`];
    if (field === 'committedOffset') return [`offset=${value}`];
    if (FILLED.test(field)) return value.length > 0 ? [field] : [];
    if (typeof value !== 'object') return NAMES.test(field) && value !== '' ? [value] : [];
    if (!Array.isArray(value) || typeof value[0] !== 'object') return [];
    const entries = value.filter((entry) => !isList || !isOfOthers(entry));
    return entries.length === 0 ? [] : [`${field}[${entries.map(struct).sort().join(', ')}]`];
  };
  const struct = (value) =>
    Object.entries(value)
      .flatMap(([field, each]) => shown(field, each))
      .join(' ') || 'ok';
  if (isErrorOnly)
    return (
      struct(response)
        .match(/\b[A-Z]+_[A-Z_]+/g)
        ?.join(' ') ?? 'ok'
    );
  if (isCreation)
    return errorName(response.topics[0].errorCode).replace(
      /NONE|LEADER_NOT_AVAILABLE|UNKNOWN_TOPIC_OR_PARTITION/,
      'created',
    );
  return struct(response).replaceAll(new RegExp(`\\b${user.id}\\b`, 'g'), 'own');
}

/**
 * Formats each case, followed by one line per distinct response with the users who received it. The largest set of
 * users is shown as `others`.
 */
function asText(responses) {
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

function fromText(text) {
  const cases = text
    .trimEnd()
    .split(/\n(?!\t)/)
    .map((block) => {
      const [name, ...lines] = block.split('\n');
      const groups = lines.map((line) => line.split('\t').slice(1));
      const responseOf = (user) => (groups.find(([, names]) => names.split(' ').includes(user)) ?? groups.at(-1))[0];
      return [name, new Map(users.map((user) => [user.name, responseOf(user.name)]))];
    });
  return new Map(cases);
}

/** Takes key-value pairs and returns a map from each distinct value to the keys that have it. */
function grouped(pairs) {
  const groups = new Map();
  for (const [key, value] of pairs) groups.set(value, [...(groups.get(value) ?? []), key]);
  return groups;
}

function compare(ours, theirs) {
  const unused = new Set(knownDifferences);
  let differing = 0;
  for (const name of new Set([...ours.keys(), ...theirs.keys()])) {
    const differences = users.flatMap((user) => {
      const [samsa, kafka] = [ours, theirs].map((responses) => responses.get(name)?.get(user.name) ?? 'not offered');
      if (samsa === kafka) return [];
      const known = knownDifferences.find((each) => each.cases.test(name) && each.explains(samsa, kafka));
      unused.delete(known);
      return known === undefined ? [[user.name, `\n#   Samsa        ${samsa}\n#   Apache Kafka ${kafka}`]] : [];
    });
    for (const [difference, names] of grouped(differences)) {
      differing++;
      console.log(`not ok ${name}, for ${names.length} users: ${names.slice(0, 4).join(' ')}${difference}`);
    }
  }
  for (const { reason } of unused) console.log(`not ok a known difference no longer occurs: ${reason}`);
  if (differing + unused.size > 0) process.exitCode = 1;
  else
    console.log(`ok ${ours.size} requests of ${users.length} users are allowed, denied and hidden as by Apache Kafka`);
}

if (process.argv.includes('--record')) {
  writeFileSync(expectedFile, asText(await responsesOf('kafka')));
  console.log('ok recorded');
} else {
  const theirs = process.argv.includes('--recorded')
    ? fromText(readFileSync(expectedFile, 'utf8'))
    : await responsesOf('kafka');
  compare(await responsesOf('samsa'), theirs);
}
