export function withResults(document: string, results: object): string;
