// Package deploytest holds what docker-compose.yml and deploy/ have to be: a file that the compose specification accepts,
// an image that is built as written, nodes that run by the exact commands, environment and mounted files of the
// compose file and the Helm chart, and queries that ask only for metrics that exist. It has tests only, and none of them
// needs Docker or Kubernetes.
package deploytest
