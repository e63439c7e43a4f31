/** Exit codes for success, failure, and invalid arguments or configuration. */
export const ExitCode = { OK: 0, FAILED: 1, USAGE: 2 } as const;
