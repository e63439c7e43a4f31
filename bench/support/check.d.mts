export function checkGuards(scenarios: object, names: readonly string[]): { passed: boolean; line: string }[];
