import type { ErrorName } from '../../../../protocol/errors.ts';
import { assignmentBytes, parseAssignment, subscriptionBytes } from './classic-payloads.ts';
import { settled } from './counters.ts';
import { GROUP, type GroupFixture } from './group-fixture.ts';

export const COOPERATIVE = 'cooperative-sticky';

type Share = readonly [member: ClassicClient, partitions: readonly number[]];

interface ClientOptions {
  readonly instanceId?: string;
  readonly assignors?: readonly string[];
  readonly topics?: readonly string[];
  /** What the member, as the leader, adds to each assignment. */
  readonly userData?: Buffer;
}

/** A classic consumer whose requests a test sends one by one. Partition numbers refer to the topic `orders`. */
export class ClassicClient {
  readonly fixture: GroupFixture;
  memberId = '';
  #generationId = -1;
  #protocolName: string | null = null;
  readonly #options: ClientOptions;

  constructor(fixture: GroupFixture, options: ClientOptions = {}) {
    this.fixture = fixture;
    this.#options = options;
  }

  async join(owned: readonly number[] = []): Promise<ErrorName> {
    const { instanceId = null, assignors = [COOPERATIVE], topics = ['orders'] } = this.#options;
    const metadata = subscriptionBytes(topics, ofOrders(owned));
    const protocols = Object.fromEntries(assignors.map((name) => [name, metadata]));
    const joined = await this.fixture.join({ memberId: this.memberId, instanceId, protocols });
    if (joined.error !== 'NONE' && joined.error !== 'MEMBER_ID_REQUIRED') return joined.error;
    this.memberId = joined.memberId;
    if (joined.error === 'MEMBER_ID_REQUIRED') return this.join(owned);
    this.#generationId = joined.generationId!;
    this.#protocolName = joined.protocolName!;
    return 'NONE';
  }

  async sync(...shares: Share[]): Promise<{ error: ErrorName; partitions: number[] }> {
    const encode = (numbers: readonly number[]) => assignmentBytes(ofOrders(numbers), this.#options.userData);
    const { error, assignment } = await this.fixture.coordinator.sync({
      groupId: GROUP,
      memberId: this.memberId,
      groupInstanceId: this.#options.instanceId ?? null,
      generationId: this.#generationId,
      protocolType: 'consumer',
      protocolName: this.#protocolName,
      assignments: new Map(shares.map(([{ memberId }, numbers]) => [memberId, encode(numbers)])),
    });
    return { error, partitions: error === 'NONE' ? parseAssignment(assignment!).map((it) => it.partition) : [] };
  }

  heartbeat(): Promise<ErrorName> {
    return this.fixture.heartbeat(this.memberId, this.#generationId, this.#options.instanceId);
  }
}

/** Forms a new group. The first member is the leader. */
export async function stableGroup(...shares: [Share, ...Share[]]): Promise<void> {
  const joins = [];
  for (const [member] of shares) {
    joins.push(member.join());
    await settled();
  }
  await shares[0][0].fixture.clock.advance(0);
  await Promise.all(joins);
  await Promise.all(shares.map(([member]) => member.sync(...shares)));
}

export async function failOver({ coordinator }: GroupFixture): Promise<void> {
  coordinator.resign(0, null);
  await coordinator.elect(0, 1);
}

function ofOrders(partitions: readonly number[]) {
  return partitions.map((partition) => ({ topic: 'orders', partition }));
}
