import pytest

pytest_plugins = ["pytester"]


def test_options_apply_to_both_fixtures_and_each_test_returns_to_the_init_file(pytester, monkeypatch):
    pytester.makeini("""
        [pytest]
        samsa_init = kafka state.yaml
        samsa_configs = num.partitions = 2
        samsa_brokers = 1
        samsa_kafka_version = 3.7
        samsa_timeout = 0.01
    """)
    pytester.path.joinpath("kafka state.yaml").write_text("topics: [{name: orders, records: [{value: tea}]}]")
    test_file = pytester.makepyfile("""
        import pytest

        @pytest.mark.parametrize("fixture", ["samsa", "samsa_cluster"] * 2)
        def test_state(fixture, request):
            broker = request.getfixturevalue(fixture)
            assert (len(broker.brokers), len(broker.partitions("orders"))) == (1, 2)
            assert [record.text() for record in broker.records("orders")] == ["tea"]
            broker.produce("orders", "milk")
            assert broker._process.timeout == 0.01
            with pytest.raises(Exception, match="Kafka 3.8 added it"):
                broker.create_topic("new", configs={"compression.gzip.level": 5})
    """)
    monkeypatch.chdir(pytester.mkdir("elsewhere"))
    pytester.runpytest(test_file).assert_outcomes(passed=4)


@pytest.mark.parametrize(
    ("file", "table", "quote"),
    [("pyproject.toml", "tool.pytest", ""), ("pyproject.toml", "tool.pytest", '"'), ("pytest.toml", "pytest", "")],
)
def test_numbers_in_toml_need_no_quotes(pytester, file, table, quote):
    options = {"samsa_brokers": 1, "samsa_timeout": 30, "samsa_kafka_version": 3.7}
    lines = [f"[{table}]", *(f"{name} = {quote}{value}{quote}" for name, value in options.items())]
    pytester.path.joinpath(file).write_text("\n".join(lines))
    pytester.makepyfile("""
        import pytest

        def test_state(samsa_cluster):
            assert (len(samsa_cluster.brokers), samsa_cluster._process.timeout) == (1, 30)
            with pytest.raises(Exception, match="Kafka 3.8 added it"):
                samsa_cluster.create_topic("new", configs={"compression.gzip.level": 5})
    """)
    pytester.runpytest().assert_outcomes(passed=1)


def test_a_failed_test_shows_the_broker_log(pytester):
    pytester.makepyfile("""
        import time

        def test_fails(samsa):
            samsa.produce("logged-topic", "tea")
            samsa.delete_topic("logged-topic")
            deadline = time.monotonic() + 60
            while "logged-topic" not in samsa.log and time.monotonic() < deadline:
                time.sleep(0.01)
            assert False
    """)
    result = pytester.runpytest("-o", "samsa_configs=samsa.log.level=info")
    result.stdout.fnmatch_lines(["*Captured Samsa log*", "{*logged-topic*"])


def test_a_failed_test_shows_the_findings(pytester):
    pytester.makepyfile("""
        from confluent_kafka import Producer

        def test_fails(samsa):
            samsa.create_topic("orders", configs={"max.message.bytes": 100})
            producer = Producer({"bootstrap.servers": samsa.bootstrap_servers})
            producer.produce("orders", b"x" * 1000)
            producer.flush()
            assert samsa.records("orders")
    """)
    pytester.runpytest_subprocess().stdout.fnmatch_lines(["*Samsa findings*", "warning (record-rejected): *"])


def test_a_fault_that_never_fired_fails_its_own_test_only(pytester):
    pytester.makepyfile("""
        import pytest

        def test_typo(request):
            request.getfixturevalue("samsa").faults.inject(api="Produce", client_id="biling", disconnect=True)

        def test_optional(samsa):
            samsa.faults.inject(api="Produce", disconnect=True, optional=True)

        def test_skipped(samsa):
            samsa.faults.inject(api="Produce", disconnect=True)
            pytest.skip()

        def test_next(samsa):
            pass
    """)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1, passed=2, skipped=1)
    result.stdout.fnmatch_lines(["*biling*never fired*", "FAILED*test_typo*"])


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("samsa_configs=oops", "*expected key=value, found 'oops'*"),
        ("samsa_init=missing.yaml", "*samsa: *missing.yaml*"),
    ],
)
def test_an_invalid_option_fails_only_the_tests_that_need_a_broker(pytester, option, message):
    pytester.makepyfile("def test_with(samsa): pass\ndef test_without(): pass")
    result = pytester.runpytest("-o", option)
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines([message])
