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
    - durationcheck
    - errcheck
    - errorlint
    - exhaustive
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
    errcheck:
      check-type-assertions: false
      exclude-functions:
        - fmt.Fprint(*strings.Builder)
        - fmt.Fprintf
        - fmt.Fprintln
    exhaustive:
      default-signifies-exhaustive: true
      # Only our own constants named State… and phase… are checked. The pattern matches the other names, since RE2 cannot negate.
      ignore-constants: '^net/|\.([^Sp][^.]*|.[^th][^.]*|..[^a][^.]*|Sh[^.]*)$'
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
      - path: internal/test/kafkatest/
        text: Error return value of .*(Close|RemoveAll). is not checked
        linters: [errcheck]
      - path: _test\.go
        text: Error return value of .os\.RemoveAll. is not checked
        linters: [errcheck]
      - path: (^|/)(bench|e2e|internal/test/kafkatest)/
        text: (fmt\.Print|use of `print)
        linters: [forbidigo]

formatters:
  enable: [gofmt]
  settings:
    gofmt: {simplify: true}

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
