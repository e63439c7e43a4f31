export function freePort(range?: { from: number; below: number }): Promise<number>;
