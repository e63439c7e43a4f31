name: Set up Java and Maven
description: Installs the JDK and Maven on Linux. Ubuntu's Maven is older than integrations/jvm requires.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v5
      with: { distribution: temurin, java-version: 25 }
    - run: |
        cd "$RUNNER_TEMP"
        curl --fail --silent --show-error --output maven.tar.gz \
          "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$VERSION/apache-maven-$VERSION-bin.tar.gz"
        echo "$SHA512  maven.tar.gz" | sha512sum --check
        tar --extract --gzip --file maven.tar.gz
        echo "$RUNNER_TEMP/apache-maven-$VERSION/bin" >> "$GITHUB_PATH"
      shell: bash
      env:
        VERSION: 3.10.3
        SHA512: 7d3df2acfb4fd2a6e0e2bd19509e336484cc7c205e6c26bdba4cf5656a6513ee64d97e8de0350eb484b8e905c9b4b0058b9a14086293fed788599b593a3c16ff
