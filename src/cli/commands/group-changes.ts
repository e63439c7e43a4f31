import type { Member } from '../../client/groups/descriptions.ts';

const MAX_CHANGES = 10;

export interface MemberChange extends Pick<Member, 'memberId' | 'clientId' | 'host'> {
  /** When the change was noticed. */
  readonly timeMs: number;
  readonly change: 'joined' | 'left';
}

/** Notices the members that join and leave a group between the refreshes of a command. */
export class MemberChanges {
  #members: ReadonlyMap<string, Member> | undefined;
  #changes: readonly MemberChange[] = [];

  /** Returns the latest changes, oldest first. */
  update(members: readonly Member[], timeMs: number): readonly MemberChange[] {
    const now = new Map(members.map((member) => [member.memberId, member]));
    const before = this.#members ?? now;
    this.#members = now;

    const left = [...before.values()].filter(({ memberId }) => !now.has(memberId));
    const joined = members.filter(({ memberId }) => !before.has(memberId));
    const as =
      (change: MemberChange['change']) =>
      ({ memberId, clientId, host }: Member): MemberChange => ({ timeMs, change, memberId, clientId, host });
    this.#changes = [...this.#changes, ...left.map(as('left')), ...joined.map(as('joined'))].slice(-MAX_CHANGES);
    return this.#changes;
  }
}
