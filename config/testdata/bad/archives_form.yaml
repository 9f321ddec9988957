clusters:
  primary: {brokers: ["a:9092"]}
archives: {name: vault}
