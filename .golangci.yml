version: "2"

run:
  timeout: 10m
  tests: true
  build-tags: [failpoint]

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - wastedassign

  settings:
    # The same rules are held by internal/repotest; here an editor shows them while one types.
    depguard:
      rules:
        model-is-standard-library-only:
          files: ["**/internal/model/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd]
        raft-stays-in-cluster:
          files: ["**/replicator/*.go", "**/replicator/**/*.go", "**/offsetsync/*.go", "**/checkpoint/*.go", "**/topicsync/*.go", "**/failover/**/*.go", "**/verify/*.go"]
          deny:
            - {pkg: github.com/hashicorp, desc: "meets the cluster through interfaces declared on this side"}
            - {pkg: go.etcd.io, desc: "meets the cluster through interfaces declared on this side"}
            - {pkg: lockstep/cluster, desc: "internal/service joins them"}
        cluster-knows-no-kafka:
          files: ["**/cluster/*.go", "**/cluster/**/*.go", "!**/internal/**/*.go"]
          deny:
            - {pkg: github.com/twmb/franz-go, desc: "cluster must not know Kafka"}
            - {pkg: lockstep/internal/kafka$, desc: "cluster must not know Kafka"}
            - {pkg: lockstep/internal/statelog, desc: "cluster must not know Kafka"}
        tls-and-sasl-only-in-internal-kafka:
          files: ["!**/internal/kafka/*.go", "!**/internal/kafka/**/*.go", "!**/internal/kafkatest/*.go", "!**/cluster/*.go", "!**/internal/apitls/*.go", "!**/bench/*.go", "!$test"]
          deny:
            - {pkg: crypto/tls, desc: "internal/kafka is the only place that knows TLS"}
            - {pkg: github.com/twmb/franz-go/pkg/sasl, desc: "internal/kafka is the only place that knows SASL"}
        koanf-only-in-config:
          files: ["!**/config/*.go"]
          deny:
            - {pkg: github.com/knadh/koanf, desc: "only config reads settings"}
        config-reads-settings-only:
          files: ["**/config/*.go", "!$test"]
          list-mode: lax
          allow: [lockstep/internal/when, lockstep/internal/input, lockstep/internal/properties, lockstep/internal/mm2config, lockstep/internal/phrase,
            lockstep/internal/rules/keep, lockstep/internal/rules/mask]
          deny:
            - {pkg: github.com/twmb, desc: "config does not know Kafka"}
            - {pkg: lockstep, desc: "config knows only the packages that parse its values"}
        service-knows-no-commands:
          files: ["**/internal/service/*.go", "**/internal/service/**/*.go"]
          deny:
            - {pkg: lockstep/internal/cli, desc: "the commands call the service"}
            - {pkg: lockstep/internal/ui, desc: "the service returns typed errors and prints nothing"}
            - {pkg: github.com/spf13/cobra, desc: "flags reach the service as options"}
        test-brokers-only-in-tests:
          files: ["!**/internal/kafkatest/*.go", "!**/internal/service/servicetest/*.go", "!**/internal/demo/*.go", "!**/bench/*.go", "!**/e2e/*.go", "!$test"]
          deny:
            - {pkg: lockstep/internal/kafkatest, desc: "for tests and the benchmark"}
            - {pkg: github.com/twmb/franz-go/pkg/kfake, desc: "for tests and the demo"}
    errcheck:
      check-type-assertions: false
      exclude-functions:
        - fmt.Fprint(*strings.Builder)
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^time\.Sleep$', msg: "wait on a condition or a timer that ctx can end"}
        - {pattern: '^(fmt\.Print|fmt\.Printf|fmt\.Println|print|println)$', msg: "write to the command's writer, or log"}
        - {pattern: '^slog\.(Debug|Info|Warn|Error|Default|SetDefault)$', msg: "use the logger that was passed in"}
    funlen: {lines: 80, statements: -1}
    nolintlint: {require-explanation: true, require-specific: true, allow-unused: false}
    revive:
      rules:
        - {name: blank-imports}
        - {name: context-as-argument}
        - {name: context-keys-type}
        - {name: dot-imports}
        - {name: error-naming}
        - {name: error-return}
        - {name: error-strings}
        - {name: errorf}
        - {name: exported}
        - {name: package-comments}
        - {name: receiver-naming}
        - {name: unexported-return}
        - {name: unreachable-code}
        - {name: var-naming, arguments: [[], [], [{skip-package-name-checks: true}]]}
    sloglint:
      no-mixed-args: true
      no-global: all
      key-naming-case: snake
      static-msg: true
    staticcheck:
      checks: ["all", "-ST1000", "-QF*"]

  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters: [funlen, bodyclose]
      - path: _test\.go
        text: Error return value of .*Close. is not checked
        linters: [errcheck]
      # Closing what was only read from, or giving up a connection, has no error that somebody could act on.
      - source: defer .*\.Close\(\)
        linters: [errcheck]
      # A name keeps its capital letter.
      - source: (Errorf|errors\.New)\("Kafka
        linters: [staticcheck, revive]
      - path: internal/kafkatest/
        text: Error return value of .*(Close|RemoveAll). is not checked
        linters: [errcheck]
      - path: _test\.go
        text: Error return value of .os\.RemoveAll. is not checked
        linters: [errcheck]
      - path: (^|/)(bench|e2e|internal/kafkatest)/
        text: (fmt\.Print|use of `print)
        linters: [forbidigo]

formatters:
  enable: [gofmt]
  settings:
    gofmt: {simplify: true}

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
