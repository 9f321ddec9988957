# Lockstep's configuration. `lockstep config reference` prints every key. Set the brokers, then check the file with
#   sudo -u lockstep lockstep validate -c /etc/lockstep/lockstep.yaml
node:
  data_dir: /var/lib/lockstep
clusters:
  primary:
    brokers: ["primary.example:9092"]
  backup:
    brokers: ["backup.example:9092"]
links:
  - name: dr
    source: primary
    target: backup
    topics:
      include: [".*"]
  - name: dr-back # idle until a failback
    reverse_of: dr
    source: backup
    target: primary
    topics:
      include: [".*"]
