"""Tests that report their broker's process ID and then wait to be killed."""

import time
from pathlib import Path

import pytest


@pytest.mark.parametrize("worker", range(2))
def test_hangs(samsa, worker):
    Path(f"{samsa.pid}.pid").touch()
    time.sleep(600)
