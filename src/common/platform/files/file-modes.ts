/**
 * Permissions for new files and directories. They hold records and SCRAM keys, so other users have no access. The umask
 * determines group access: with 002, another user in the same group can take over a volume.
 */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;
