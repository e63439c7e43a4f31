name: Bug report
description: Samsa fails, or behaves differently from Apache Kafka or from its documentation.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not report a vulnerability here. Use **Security → Report a vulnerability** instead.

        Issues are public, so remove passwords, keys and private host names from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the exact error. If you have tried the same with Apache Kafka, say what it did.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: The commands or a small test, and the broker's configuration. For `samsa chaos`, add the chaos file and the replay command.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of samsa doctor
      description: >-
        Run `samsa doctor HOST:PORT` where your client runs, with the client's bootstrap address. With TLS or SASL, add
        `--command-config FILE`. Leave this empty if no broker is running.
      render: text
  - type: textarea
    id: environment
    attributes:
      label: Environment
      value: |
        - Output of `samsa --version`:
        - Installed as (npm package, executable, wheel, JUnit extension, image or Helm chart):
        - Operating system, and Node version if you use the npm package:
        - Client library and its version:
        - Number of brokers:
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Broker log
      description: The lines around the failure. Set `SAMSA_LOG_LEVEL=debug` for more detail, or pass `logger` to `startBroker()`.
      render: text
