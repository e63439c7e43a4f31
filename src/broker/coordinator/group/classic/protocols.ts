/** Chooses a protocol that all members support, and decodes subscriptions of the "consumer" protocol. */
import { decodePayload } from '../../../../../protocol/codec.ts';
import { consumerProtocolSubscription } from '../../../../../protocol/schema/records/consumer-protocol.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import type { ClassicMember } from './member.ts';

/** The protocol type used by ordinary consumers. The broker can decode the member metadata of groups of this type. */
export const CONSUMER_PROTOCOL_TYPE = 'consumer';

/** The assignors that clients ship. Each assigns every subscribed partition, and needs no user data in an assignment. */
export const STANDARD_ASSIGNORS: ReadonlySet<string | null> = new Set([
  'range',
  'roundrobin',
  'sticky',
  'cooperative-sticky',
]);

/**
 * The most protocols that a member may offer. Each join compares those of all members, and real clients offer a few.
 */
export const MAX_PROTOCOLS = 100;

export function commonProtocols(members: readonly ClassicMember[]): Set<string> {
  // For each protocol of the first member, how many members in a row support it. This can run on every join, so it must not
  // allocate anything per member.
  const counts = new Map(members[0]?.protocols.map(({ name }) => [name, 0]));
  members.forEach(({ protocols }, before) => {
    for (const { name } of protocols) if (counts.get(name) === before) counts.set(name, before + 1);
  });
  const common = new Set<string>();
  for (const [name, count] of counts) if (count === members.length) common.add(name);
  return common;
}

/** The common protocol that most members prefer; null if there is none. */
export function electProtocol(members: readonly ClassicMember[]): string | null {
  const candidates = commonProtocols(members);
  const votes = new Map<string, number>();
  for (const member of members) {
    const vote = member.vote(candidates);
    if (vote !== undefined) votes.set(vote, (votes.get(vote) ?? 0) + 1);
  }
  let elected: string | null = null;
  for (const [name, count] of votes) if (elected === null || count > votes.get(elected)!) elected = name;
  return elected;
}

/**
 * The schema version used to decode subscriptions. Later versions only append fields, so every subscription can be
 * decoded as version 0.
 */
const PREFIX_VERSION = 0;
const VERSION_BYTES = 2;
/**
 * The maximum total size of a group's distinct topic lists. They are decoded on the event loop when a rebalance
 * completes, into a set that takes 20 times their size.
 */
const MAX_TOPIC_LIST_BYTES = 1024 * 1024;

/** All topics that the members subscribe to; null if a subscription cannot be decoded, or they are too large. */
export function subscribedTopics(members: readonly ClassicMember[], protocolName: string): Set<string> | null {
  const topics = new Set<string>();
  let bytesLeft = MAX_TOPIC_LIST_BYTES;
  let lastList: Buffer | undefined;
  try {
    for (const member of members) {
      const metadata = member.metadata(protocolName);
      // Members usually have the same list, which then counts once.
      if (lastList?.equals(metadata.subarray(VERSION_BYTES, VERSION_BYTES + lastList.length))) continue;
      const subscription = decodePayload(consumerProtocolSubscription, PREFIX_VERSION, metadata.subarray(0, bytesLeft));
      // The list has a count of four bytes, and each name a length of two.
      const listBytes = subscription.topics.reduce((sum, topic) => sum + 2 + Buffer.byteLength(topic), 4);
      lastList = metadata.subarray(VERSION_BYTES, VERSION_BYTES + listBytes);
      bytesLeft = Math.max(0, bytesLeft - listBytes);
      for (const topic of subscription.topics) topics.add(topic);
    }
    return topics;
  } catch (failure) {
    if (failure instanceof DecodeError) return null;
    throw failure;
  }
}
