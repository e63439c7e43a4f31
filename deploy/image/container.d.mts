/** The types of `container.mjs`, for tests. */
type Variables = Record<string, string | undefined>;

export function isStart(args: readonly string[]): boolean;
export function refuseRedpanda(args: readonly string[]): void;
export function startArguments(args: readonly string[], env: Readonly<Variables>, root?: string): string[];
export function commandArguments(args: readonly string[], root?: string): string[];
export function runFirstScripts(env: Variables, root?: string): void;
export function takeBitnamiSecurity(env: Variables): string[];
