import subprocess
import sys
from pathlib import Path


# This test passes despite the bug, because nothing crashes.
def test_an_order_is_invoiced(samsa, monkeypatch):
    samsa.produce("orders", "tea", key="ada")

    monkeypatch.setenv("KAFKA_BOOTSTRAP_SERVERS", samsa.bootstrap_servers)
    with subprocess.Popen([sys.executable, Path(__file__).with_name("billing.py")]) as service:
        try:
            assert samsa.wait_for("invoices").text() == "invoice for tea"
            samsa.assert_no_findings()
        finally:
            service.kill()
