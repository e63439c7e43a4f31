/** Chooses a protocol that all members support, and decodes subscriptions of the "consumer" protocol. */
import { decodePayload } from '../../../../../protocol/codec.ts';
import { consumerProtocolSubscription } from '../../../../../protocol/schema/records/consumer-protocol.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import type { ClassicMember } from './member.ts';

/** The protocol type used by ordinary consumers. The broker can decode the member metadata of groups of this type. */
export const CONSUMER_PROTOCOL_TYPE = 'consumer';

export function commonProtocols(members: readonly ClassicMember[]): ReadonlySet<string> {
  let common = new Set(members[0]?.protocols.map(({ name }) => name));
  for (const { protocols } of members) {
    // This check runs on every join, so use a fast path for the usual case in which the members share a single
    // protocol.
    if (common.size === 1 && protocols.length === 1 && common.has(protocols[0]!.name)) continue;
    common = new Set(protocols.flatMap(({ name }) => (common.has(name) ? name : [])));
  }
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

/** All topics that the members subscribe to; null if a subscription cannot be decoded. */
export function subscribedTopics(members: readonly ClassicMember[], protocolName: string): Set<string> | null {
  const topics = new Set<string>();
  try {
    for (const member of members) {
      const subscription = decodePayload(consumerProtocolSubscription, PREFIX_VERSION, member.metadata(protocolName));
      for (const topic of subscription.topics) topics.add(topic);
    }
    return topics;
  } catch (failure) {
    if (failure instanceof DecodeError) return null;
    throw failure;
  }
}
