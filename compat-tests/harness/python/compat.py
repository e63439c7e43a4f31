"""What the Python programs share: the records of clients/records.ts, and the commands of clients/clients.ts."""

import itertools
import os
import sys
import time
import traceback

COUNT = 200
FIRST_TIMESTAMP = 1_700_000_000_000


def record_at(topic, offset):
    """(key, value, headers, timestamp)"""
    times = 4000 if offset == 50 else 1 + offset % 40
    key = None if offset % 10 == 9 else f"{topic}-{offset}".encode()
    value = None if offset % 25 == 23 else (f"value {offset} of {topic} " * times).encode()
    headers = [] if offset % 7 == 6 else [("n", str(offset).encode()), ("binary", b"\x00\xff\x80")]
    return key, value, headers, FIRST_TIMESTAMP + offset * 1000


def verify(topic, offset, key, value, headers, timestamp):
    wanted = record_at(topic, offset)
    read = (key, value, [tuple(header) for header in headers or []], timestamp)
    for name, is_, should in zip(("key", "value", "headers", "timestamp"), read, wanted):
        assert is_ == should, f"{topic}@{offset}: {name} is {str(is_)[:80]}"


def serve_client(suite, produce, consume):
    """Serves a client's commands. `suite` maps an address to {name: function}."""
    _, address = sys.argv[1:]
    scenarios = suite(address)
    serve(
        {
            "list": lambda: "\t".join(scenarios),
            "run": lambda *words: scenarios[" ".join(words)](),
            "produce": lambda topic: produce(address, topic),
            "consume": lambda topic: consume(address, topic),
        }
    )


def serve(commands):
    """Responds to each line of the standard input, a command and its words, with `ok …` or `error …`."""
    for line in sys.stdin:
        command, *words = line.split()
        try:
            answer = commands[command](*words)
            print("ok", "" if answer is None else answer, flush=True)
        except Exception as failure:
            if isinstance(failure, AssertionError):
                traceback.print_exc()
            print("error", type(failure).__name__, str(failure).replace("\n", " "), flush=True)
    os._exit(0)


def until(what, condition, limit_s=30):
    end = time.monotonic() + limit_s
    while not (answer := condition()):
        assert time.monotonic() < end, f"waited {limit_s} s for {what}"
        time.sleep(0.02)
    return answer


_names = itertools.count()


def fresh(what):
    return f"{what}-{os.getpid()}-{time.time_ns() // 1_000_000}-{next(_names)}"
