package drift

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/grants"
	"lockstep/internal/kafka"
)

// BrokerError returns the error for a response's code and message; nil for code 0.
func BrokerError(code int16, message *string) error { return kafka.CodeError(code, message) }

// Grant returns the command that adds an ACL. The operator fills in server and principal, since a client does not know which
// principal the broker mapped it to.
func Grant(operation, resource string) string { return grants.Advice(operation, resource).String() }

// Denied reports whether err is a topic, group or cluster authorization failure.
func Denied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed)
}

// Unsupported reports whether err says that a cluster does not support a request.
func Unsupported(err error) bool { return kafka.Unsupported(err) }
