export function subcommandsIn(help: string): string[];
