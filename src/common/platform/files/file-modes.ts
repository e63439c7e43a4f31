/**
 * The permissions for new files and directories. These contain records and SCRAM keys, so users outside the owner's
 * group get no access. Group access depends on the umask: with 002, the files stay writable if the broker later
 * runs as another user of the same group, as a container may.
 */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;
