package grants

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
)

// Report lists the ACLs that a link needs on a cluster and that its user lacks, or may lack.
type Report struct {
	// Authorizer is false on a cluster that enforces no ACLs; then nothing is missing.
	Authorizer bool
	// Missing are required and not granted.
	Missing []Grant
	// Later are granted for every existing topic, but not for future ones.
	Later []Grant
	// Barred are granted for their pattern, but a DENY overrides them on some topics.
	Barred []Barred
	// Unknown could not be determined from the cluster's responses.
	Unknown []Grant
	// Options are optional grants that are missing or unknown.
	Options []Grant
}

// Barred is a grant that is denied on the listed topics.
type Barred struct {
	Grant
	Topics []string
}

// Look checks which of the needed grants the cluster's user has, and changes nothing. existing are the cluster's topics that
// the grants' patterns match. An error means that the cluster does not respond; grants that its responses leave open are in
// Unknown. ctx bounds the whole check.
func Look(ctx context.Context, c *kafka.Cluster, needed []Grant, existing []string) (Report, error) {
	a, err := newAsker(ctx, c)
	if err != nil {
		return Report{}, err
	}
	if a.unguarded(ctx) {
		return Report{}, nil
	}
	if err := a.ask(ctx, needed, existing); err != nil {
		return Report{}, err
	}
	r := Report{Authorizer: true}
	for _, g := range needed {
		r.sort(g, a, existing)
	}
	return r, nil
}

// sort adds a grant to the list that fits its verdicts, or to none if it is fully allowed.
func (r *Report) sort(g Grant, a *asker, existing []string) {
	general, allowed, denied := a.verdict(g, g.Name.sample()), []string(nil), []string(nil)
	for _, topic := range among(g, existing) {
		switch a.verdict(g, topic) {
		case isAllowed:
			allowed = append(allowed, topic)
		case isDenied:
			denied = append(denied, topic)
		}
	}
	if general == notKnown && len(denied) == 0 && len(allowed) > 0 {
		general = isAllowed
	}
	switch {
	case general == isAllowed && len(denied) == 0:
	case g.Optional:
		r.Options = append(r.Options, g)
	case general == isAllowed:
		r.Barred = append(r.Barred, Barred{g, denied})
	case general == notKnown && len(denied) == 0:
		r.Unknown = append(r.Unknown, g)
	case len(allowed) > 0 && len(denied) == 0:
		r.Later = append(r.Later, g)
	default:
		r.Missing = append(r.Missing, g)
	}
}

// among returns the existing topics that a grant's prefix or wildcard matches. CREATE is not checked on existing topics.
func among(g Grant, existing []string) []string {
	if g.Resource != Topic || g.Operation == Create || g.Name != all && !g.Name.Prefixed {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(existing), func(topic string) bool { return !g.Name.covers(Name{Text: topic}) })
}

// verdict says whether a cluster allows an operation.
type verdict int

const (
	notKnown verdict = iota
	isAllowed
	isDenied
)

// judgeBeforeTopic is judge for a resource that brokers authorise before the topic: a denied topic means that the resource was
// allowed.
func judgeBeforeTopic(code int16) verdict {
	if code == kerr.TopicAuthorizationFailed.Code {
		return isAllowed
	}
	return judge(code)
}

// judge derives a verdict from the error code of a request that brokers authorise first. Any code but an authorisation failure
// means that the request passed the authorizer, except those that can arise before it.
func judge(code int16) verdict { return judgeErr(kerr.ErrorForCode(code)) }

// judgeErr is judge for the error of a code.
func judgeErr(err error) verdict {
	switch {
	case refusal(err):
		return isDenied
	case errors.Is(err, kerr.UnsupportedVersion), errors.Is(err, kerr.NotController), errors.Is(err, kerr.RequestTimedOut),
		errors.Is(err, kerr.UnknownServerError):
		return notKnown
	}
	return isAllowed
}

func refusal(err error) bool {
	refusals := []error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed}
	return slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(err, e) })
}
