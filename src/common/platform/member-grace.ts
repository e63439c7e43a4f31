/**
 * A test can advance the broker's clock, but not that of its clients. A test broker therefore calls this for each timer
 * that removes members. The returned function tells whether one of them is running, and still has time in reality.
 */
export type MemberGrace = (groupId: string, timeoutMs: number, memberIds: () => Iterable<string>) => () => boolean;
