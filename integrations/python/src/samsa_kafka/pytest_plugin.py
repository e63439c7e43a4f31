"""The pytest fixtures. Each process, including each xdist worker, starts its own brokers when a test needs them."""

import tomllib
from collections.abc import Generator, Iterator
from contextlib import suppress
from traceback import format_exception
from typing import Any

import pytest

from ._broker import DEFAULT_TIMEOUT_S, Broker, Cluster, start_broker, start_cluster
from ._errors import SamsaAssertionError, SamsaError

_BROKERS = pytest.StashKey[set[Broker]]()
_HINTS = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("samsa_init", "a file that declares the topics and records that each test starts with")
    parser.addini("samsa_configs", "broker configs, one key=value per line", type="linelist")
    parser.addini("samsa_kafka_version", "the Apache Kafka release to act as, such as 3.7 (default: the newest)")
    parser.addini("samsa_brokers", "the number of brokers in samsa_cluster (default: 3)")
    parser.addini("samsa_timeout", f"the default timeout of waits, in seconds (default: {DEFAULT_TIMEOUT_S:g})")


@pytest.fixture
def samsa(samsa_session: Broker, request: pytest.FixtureRequest) -> Broker:
    """A Kafka broker, reset before each test. Connect to `samsa.bootstrap_servers`."""
    _prepare(samsa_session, request)
    return samsa_session


@pytest.fixture
def samsa_cluster(samsa_cluster_session: Cluster, request: pytest.FixtureRequest) -> Cluster:
    """A Kafka cluster whose brokers can be killed and isolated, reset before each test."""
    _prepare(samsa_cluster_session, request)
    return samsa_cluster_session


@pytest.fixture(scope="session")
def samsa_session(pytestconfig: pytest.Config) -> Iterator[Broker]:
    """The broker behind `samsa`, for fixtures with a wider scope. Override it to use other options."""
    with start_broker(**_options(pytestconfig)) as broker:
        yield broker
        _keep_hint(broker, pytestconfig)


@pytest.fixture(scope="session")
def samsa_cluster_session(pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """The cluster behind `samsa_cluster`, for fixtures with a wider scope. Override it to use other options."""
    with start_cluster(int(_number(pytestconfig, "samsa_brokers") or 3), **_options(pytestconfig)) as cluster:
        yield cluster
        _keep_hint(cluster, pytestconfig)


def _keep_hint(broker: Broker, config: pytest.Config) -> None:
    # A warning could fail the run, depending on the speed of the machine.
    with suppress(SamsaError):
        if hint := broker.timer_hint:
            config.stash.setdefault(_HINTS, []).append(hint)


def pytest_terminal_summary(terminalreporter: Any, config: pytest.Config) -> None:
    for hint in config.stash.get(_HINTS, []):
        terminalreporter.write_line(f"Samsa: {hint}")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    """Fails a test whose faults never fired, and adds the broker's findings and log to the report of a failed test."""
    report = (yield).get_result()
    if report.when == "setup" and report.passed:
        return
    brokers = {each for each in (getattr(item, "funcargs", None) or {}).values() if isinstance(each, Broker)}
    for broker in brokers | item.stash.get(_BROKERS, set()):
        try:
            broker.faults.verify()
        except SamsaAssertionError as failure:
            problem = "".join(format_exception(failure.__cause__) if failure.__cause__ else []) + str(failure)
            if report.passed:
                report.outcome, report.longrepr = "failed", problem
            else:
                report.sections.append(("Samsa faults", problem))
        if report.failed:
            report.sections.extend(_sections(broker))


def _sections(broker: Broker) -> Iterator[tuple[str, str]]:
    # A broker that is closed or has crashed still has a log.
    with suppress(SamsaError):
        if findings := broker.findings(cleared=True):
            yield "Samsa findings", "\n".join(map(str, findings))
    if broker.log:
        yield "Captured Samsa log", broker.log


def _prepare(broker: Broker, request: pytest.FixtureRequest) -> None:
    # A fixture that a test requests with `getfixturevalue` is not among its arguments.
    request.node.stash.setdefault(_BROKERS, set()).add(broker)
    broker.reset()


def _options(config: pytest.Config) -> dict[str, Any]:
    configs = {}
    for line in config.getini("samsa_configs"):
        key, separator, value = line.partition("=")
        if not separator:
            raise pytest.UsageError(f"invalid line in samsa_configs: expected key=value, found {line!r}")
        configs[key.strip()] = value.strip()
    init = config.getini("samsa_init")
    return {
        "configs": configs,
        "init": (config.inipath.parent if config.inipath else config.rootpath) / init if init else None,
        "kafka_version": _number(config, "samsa_kafka_version") or None,
        "timeout": float(_number(config, "samsa_timeout") or DEFAULT_TIMEOUT_S),
    }


def _number(config: pytest.Config, name: str) -> str:
    """The text of an option that may be written with or without quotes."""
    try:
        return str(config.getini(name))
    except TypeError, pytest.UsageError:
        # pytest allows an option only one type in its native TOML tables, and a float would turn 4.10 into 4.1.
        if config.inipath is None:
            raise
        document = tomllib.loads(config.inipath.read_text(encoding="utf-8"), parse_float=str)
        table = document["tool"] if config.inipath.name == "pyproject.toml" else document
        return str(table["pytest"][name])
