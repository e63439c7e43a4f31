/**
 * Permissions of new files and directories. They hold records and SCRAM keys, so other users get no access. The umask decides
 * what the group may do: with 002, another user of the same group can take over a volume.
 */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;
