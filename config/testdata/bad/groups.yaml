clusters:
  primary: {brokers: ["10.0.0.1:9092"]}
  backup: {brokers: ["10.1.0.1:9092"]}
links:
  - name: dr
    source: primary
    target: backup
    topics: {include: [x]}
    groups:
      include: ['billing', '*']
      exclude: ['(']
      rename: x
      interval: 2000
      sync: maybe
      max_rewind: -1
      rewind_hold: soon
  - name: dr2
    source: primary
    target: backup
    topics: {include: [y]}
    groups:
      rename: "{group}{group}"
      interval: 100ms
      max_rewind: many
      rewind_hold: 1000h
  - name: dr3
    source: primary
    target: backup
    topics: {include: [z]}
    groups:
      rename: lockstep.{group}
      interval: 2h
      pipelines: ["("]
      connect_sinks: maybe
      alarms: quiet
