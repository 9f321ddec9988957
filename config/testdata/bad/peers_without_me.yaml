cluster: {listen: "localhost:1", peers: ["n2=h:1", "n3=h:2", "n3=h:3"]}
clusters: {a: {brokers: ["h:1"]}, b: {brokers: ["h:2"]}}
links: [{name: l, source: a, target: b, topics: {include: ["x"]}}]
