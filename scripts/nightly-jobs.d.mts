export const nightlyJobs: ReadonlyMap<string, { readonly args: readonly string[] }>;
export function inShard(names: readonly string[], shard: string): string[];
