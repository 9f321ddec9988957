package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
)

// Side is the role of a cluster in a link, or a set of roles.
type Side uint8

// The sides.
const (
	Source Side = 1 << iota
	Target
)

// Effect is what a missing request means for a link.
type Effect uint8

// The effects.
const (
	Harmless Effect = iota // a fallback keeps the link's promises; a command that needs the request fails and names it
	Weaker                 // the link runs, and states what it does not promise
	Refusal                // the link does not start
)

// Use is a request that Lockstep sends, and what happens if a cluster does not offer it.
type Use struct {
	Key     kmsg.Key
	Version int16 // the oldest that will do
	Sides   Side
	Effect  Effect
	// Without says what is lost; for a Refusal, the remedy if there is one besides other brokers.
	Without string
	If      func(config.Link) bool // whether a link is concerned; nil for all
}

// Lack is a request that a cluster does not offer.
type Lack struct {
	Use
	Cluster string
	Older   bool // it is offered, but only below Version
	Off     bool // the link's markers: none hides it
}

// String returns the cause and the consequence.
func (l Lack) String() string {
	if l.Off {
		return l.cause() + "; " + l.Without
	}
	return l.cause() + ": " + l.Without
}

func (l Lack) cause() string {
	switch {
	case l.Off:
		return ErrMarkersOff.Error()
	case l.Older:
		return fmt.Sprintf("cluster %s does not offer version %d of %s", l.Cluster, l.Version, l.Key.Name())
	}
	return fmt.Sprintf("cluster %s does not offer %s", l.Cluster, l.Key.Name())
}

// NoSeal reports whether this lack leaves a target without any seal.
func (l Lack) NoSeal() bool { return l.Key == kmsg.WriteTxnMarkers && l.Effect == Weaker }

// UnsupportedBrokerError says that a broker lacks requests that Lockstep cannot do without.
type UnsupportedBrokerError struct {
	Cluster string
	Broker  int32    // -1 if the brokers cannot be listed
	Lacks   []string // "Produce up to version 5, not 7"
	Remedy  string
}

// otherBrokers is the remedy where no configuration helps.
const otherBrokers = "nothing can replace that; Lockstep supports Kafka 2.7 and newer"

// Error implements error. It begins with UNSUPPORTED_BROKER, which runbooks look for.
func (e *UnsupportedBrokerError) Error() string {
	who := "cluster " + e.Cluster
	if e.Broker >= 0 {
		who = fmt.Sprintf("broker %d of %s", e.Broker, who)
	}
	return fmt.Sprintf("UNSUPPORTED_BROKER: %s is not supported; it accepts %s; %s", who, strings.Join(e.Lacks, ", "), e.Remedy)
}

// CheckRequests compares what the cluster offers with the Uses of one side of a link, and returns the requests that the link
// has to do without. The error is an *UnsupportedBrokerError if it cannot, and another one if no broker responds.
func (c *Cluster) CheckRequests(ctx context.Context, side Side, link config.Link) ([]Lack, error) {
	caps, err := c.Capabilities(ctx)
	if Unsupported(err) {
		return nil, &UnsupportedBrokerError{Cluster: c.Name(), Broker: -1, Lacks: []string{"no Metadata"}, Remedy: otherBrokers}
	}
	if err != nil {
		return nil, err
	}
	uses := slices.DeleteFunc(Uses(), func(u Use) bool { return u.Sides&side == 0 || u.If != nil && !u.If(link) })
	if err := caps.refusal(c.Name(), uses); err != nil {
		c.ForgetVersions() // the next start may follow an upgrade
		return nil, err
	}
	return caps.lacks(c, uses), nil
}

// refusal returns the error for the first broker, by number, that lacks a request whose effect is Refusal.
func (c Capabilities) refusal(cluster string, uses []Use) error {
	for _, broker := range slices.Sorted(maps.Keys(c.brokers)) {
		e := &UnsupportedBrokerError{Cluster: cluster, Broker: broker}
		for _, u := range uses {
			text := u.missingIn(c.brokers[broker])
			if u.Effect != Refusal || text == "" {
				continue
			}
			e.Lacks = append(e.Lacks, text)
			if e.Remedy != otherBrokers {
				e.Remedy = cmp.Or(u.Without, otherBrokers)
			}
		}
		if len(e.Lacks) > 0 {
			return e
		}
	}
	return nil
}

// lacks returns the uses that any broker does not offer.
func (c Capabilities) lacks(cluster *Cluster, uses []Use) (out []Lack) {
	brokers := slices.Collect(maps.Values(c.brokers))
	for _, u := range uses {
		if !slices.ContainsFunc(brokers, func(offers map[int16]offer) bool { return u.missingIn(offers) != "" }) {
			continue
		}
		if u.Key == kmsg.WriteTxnMarkers && c.Seals().Any() {
			u.Effect, u.Without = Harmless, "it is sealed by transaction, as seal_by_transaction allows"
		}
		out = append(out, Lack{Use: u, Cluster: cluster.Name(), Older: c.Offers(u.Key) && c.MaxVersion(u.Key) < u.Version,
			Off: u.Key == kmsg.WriteTxnMarkers && cluster.MarkersOff()})
	}
	return out
}

// missingIn says how a broker's offers fall short of the use, "" if they do not.
func (u Use) missingIn(offers map[int16]offer) string {
	o, ok := offers[u.Key.Int16()]
	known := u.Key.Request().MaxVersion()
	switch {
	case !ok:
		return "no " + u.Key.Name()
	case o.max < u.Version:
		return fmt.Sprintf("%s up to version %d, not %d", u.Key.Name(), o.max, u.Version)
	case o.min > known:
		return fmt.Sprintf("%s only from version %d, this program supports up to %d", u.Key.Name(), o.min, known)
	}
	return ""
}
