name: languages
description: Installs the languages that the tests need and Debian lacks
runs:
  using: composite
  steps:
    # The builds of actions/setup-python need a newer glibc than Debian 12 has. The release tier also needs micromamba itself.
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - shell: bash
      run: |
        micromamba create -y -p /opt/python -c conda-forge "python=$(cat .python-version)"
        ln -s /opt/python/bin/python3 /usr/local/bin/python3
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
