"""PID MOUNT IMAGE ...: kills each process, and shuts down its file system without writing anything that is still cached."""

import fcntl
import os
import pathlib
import signal
import struct
import sys

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2


def open_loop_mount(mount, image):
    """The ioctl would take down any ext4 file system, so the check is on the descriptor that will receive it."""
    descriptor = os.open(mount, os.O_RDONLY | os.O_DIRECTORY)
    device = os.fstat(descriptor).st_dev
    backing_file = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
    if not backing_file.exists() or backing_file.read_text() != f"{image}\n":
        sys.exit(f"refusing to shut down {mount}: it is not a loop mount of {image}")
    return descriptor


arguments = sys.argv[1:]
descriptors = [open_loop_mount(mount, image) for mount, image in zip(arguments[1::3], arguments[2::3])]
# One process does both, so that flushes in progress have no time to complete.
for pid in arguments[0::3]:
    os.kill(int(pid), signal.SIGKILL)
for descriptor in descriptors:
    fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
