clusters:
  a: {brokers: ["a:9092"]}
  b: {brokers: ["b:9092"]}
links:
  - {name: one, source: a, target: b, topics: {include: [one]}, mirrormaker: {policy: legacy, skip: [heartbeat]}}
  - {name: two, source: a, target: b, topics: {include: [two]}, mirrormaker: {checkpoints_topic: "a/b", offset_syncs_topic: syncs}}
  - {name: back, source: b, target: a, topics: {include: [two]}, reverse_of: two, mirrormaker: {policy: default}}
  - {name: three, source: a, target: b, topics: {include: [three], rename: "a.{topic}"}}
  - {name: renames, source: b, target: a, topics: {include: [three], rename: "b.{topic}"}, reverse_of: three}
