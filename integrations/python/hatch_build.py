"""Adds a platform's executable to the wheel. `npm run release -- python` sets the variables (ADR 0050).

Without them, as in `pip install -e .`, the package has no executable and uses the `samsa` on the PATH.
"""

import os
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class ExecutableHook(BuildHookInterface):
    def initialize(self, version, build_data):
        licenses = f"samsa_kafka-{self.metadata.version}.dist-info/licenses"
        for name in ("LICENSE", "NOTICE"):
            build_data["force_include"][str(Path(self.root, "..", "..", name).resolve())] = f"{licenses}/{name}"
        executable = os.environ.get("WHEEL_EXECUTABLE")
        if executable is None:
            return
        build_data["force_include"][os.environ["WHEEL_LICENSES"]] = f"{licenses}/samsa.licenses.txt"
        build_data["shared_scripts"] = {executable: f"samsa{Path(executable).suffix}"}
        build_data["tag"] = f"py3-none-{os.environ['WHEEL_PLATFORM']}"
        build_data["pure_python"] = False
