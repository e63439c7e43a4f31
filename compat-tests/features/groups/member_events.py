"""What the members in Python have in common: their arguments, their output, and their end."""

import sys
import threading
import time

address, group, topic = sys.argv[1:4]
settings = dict(setting.split("=") for setting in sys.argv[4:])
is_leaving = threading.Event()


def tell(event, words):
    print(int(time.time() * 1000), event, *words, flush=True)


def leave_with_input():
    sys.stdin.read()
    is_leaving.set()


threading.Thread(target=leave_with_input, daemon=True).start()
