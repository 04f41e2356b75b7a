name: languages
description: Installs the languages that the tests need and Debian lacks
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-go@v6
      with:
        go-version-file: packaging/go/go.mod
        cache: false
    - uses: actions/setup-node@v6
      with:
        node-version-file: package.json
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
