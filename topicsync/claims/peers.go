package claims

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/grants"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// probeEvery is how long the result of probe is cached, since the broker logs each denied request.
const probeEvery = 5 * time.Minute

// peers reads the state topics of other links on one cluster. It is used by one goroutine at a time.
type peers struct {
	cluster *kafka.Cluster
	ownLink string // its state topic is skipped

	byLink   map[string]*peer
	hidden   bool // the user may not describe the state topics of other links
	probedAt time.Time
}

// peer is the state topic of another link.
type peer struct {
	id      model.TopicID
	journal *Journal        // nil while the topic is not followed
	running context.Context // ends when following stops, with the error as its cause
	stop    func()

	claims       map[string]claim // as last read
	changes      int              // Journal.Changes at the last read
	err          error            // of the last read
	failingSince time.Time        // meaningful while err is set
}

// linkClaim is a claim of another link.
type linkClaim struct {
	link string
	claim
}

// peerClaims holds the claims in the other links' state topics on one cluster.
type peerClaims struct {
	claims   map[string][]linkClaim // by mirror, in the order of link names; none is released
	warnings []Warning
	err      error // reading a state topic failed transiently
}

// stateTopics returns the state topics in a cluster's metadata, by link.
func (ps *peers) stateTopics(meta kafka.Meta) map[string]kafka.TopicMeta {
	out := make(map[string]kafka.TopicMeta)
	for name, t := range meta.Topics {
		if link, ok := statelog.LinkOf(name); ok && link != ps.ownLink && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			out[link] = t
		}
	}
	return out
}

// changed reports, without a request, whether a state topic is new, or a followed one's claims have changed since the last read.
func (ps *peers) changed(meta kafka.Meta) bool {
	for link, t := range ps.stateTopics(meta) {
		p := ps.byLink[link]
		if p == nil || p.id != t.ID || p.journal != nil && p.journal.Changes() != p.changes {
			return true
		}
	}
	return false
}

// read reads every state topic to its high watermark, for at most timeout. The followers keep running, so the next read
// continues from there.
func (ps *peers) read(ctx context.Context, meta kafka.Meta, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	links := ps.stateTopics(meta)
	for link, p := range ps.byLink {
		if t, ok := links[link]; !ok || t.ID != p.id {
			p.close()
			delete(ps.byLink, link)
		}
	}
	var reading sync.WaitGroup
	for link, t := range links {
		if ps.byLink[link] == nil {
			ps.byLink[link] = &peer{id: t.ID}
		}
		p := ps.byLink[link]
		reading.Go(func() { p.recordReadResult(p.read(ctx, ps.cluster, link, t)) })
	}
	ps.probe(ctx)
	reading.Wait()
}

// probe tests whether the user may describe other links' state topics. If not, a list of all topics silently omits them. It
// requests a made-up name, since a broker checks authorization before existence.
func (ps *peers) probe(ctx context.Context) {
	if time.Since(ps.probedAt) < probeEvery {
		return
	}
	name := statelog.Topic("any-other-link")
	if meta, err := ps.cluster.Metadata(ctx, name); err == nil {
		ps.hidden = errors.Is(meta.Topics[name].Err, kerr.TopicAuthorizationFailed)
		ps.probedAt = time.Now()
	}
}

var errNoStateTopic = fmt.Errorf("it does not have the %d partitions of a state topic", statelog.Partitions)

// read reads the state topic to its high watermark, and keeps the claims that no failover has voided.
func (p *peer) read(ctx context.Context, c *kafka.Cluster, link string, t kafka.TopicMeta) error {
	switch {
	case t.Err != nil:
		return t.Err
	case len(t.Parts) != statelog.Partitions:
		return errNoStateTopic
	case p.journal == nil:
		p.follow(ctx, c, link)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.running, cancel)()
	if err := p.journal.view.Barrier(ctx); err != nil {
		if ended := context.Cause(p.running); ended != nil {
			p.close()
			return ended
		}
		return err
	}
	p.changes = p.journal.Changes()
	p.claims = p.journal.all()
	failovers, failedOver := p.journal.failovers()
	maps.DeleteFunc(p.claims, func(_ string, c claim) bool { return failedOver || c.Stored && c.Stops != failovers })
	return nil
}

func (p *peer) recordReadResult(err error) {
	if p.err == nil {
		p.failingSince = time.Now()
	}
	p.err = err
	if err != nil && p.journal != nil {
		p.changes = p.journal.Changes()
	}
}

// follow starts to follow the state topic, until close.
func (p *peer) follow(ctx context.Context, c *kafka.Cluster, link string) {
	log := statelog.New(c, link, statelog.Options{})
	view := offsetsync.NewView(log)
	running, end := context.WithCancelCause(context.WithoutCancel(ctx))
	p.journal = NewJournal(view, log)
	p.running = running
	wait := view.Start(running)
	var following sync.WaitGroup
	following.Go(func() { end(wait()) })
	p.stop = func() {
		end(nil)
		following.Wait()
		log.Close()
	}
}

func (p *peer) close() {
	if p.journal != nil {
		p.stop()
		p.journal = nil
	}
}

// close stops following the state topics, and keeps the claims last read.
func (ps *peers) close() {
	for _, p := range ps.byLink {
		p.close()
	}
}

// timeoutFor limits how long a restore waits for the state topic of another. A restore starts only in empty topics, and verifies
// them, while the state topics of finished ones stay behind.
func (ps *peers) timeoutFor(link string, timeout time.Duration) time.Duration {
	if statelog.RestoreLink.MatchString(ps.ownLink) && statelog.RestoreLink.MatchString(link) {
		return min(timeout, readTimeout)
	}
	return timeout
}

// summarize returns the result of the last read. A state topic that fails permanently, or has failed for timeout, yields a
// warning with the given consequence. The claims read from it earlier still count.
func (ps *peers) summarize(timeout time.Duration, consequence string) peerClaims {
	s := peerClaims{claims: make(map[string][]linkClaim)}
	if ps.hidden {
		s.warnings = append(s.warnings, Warning{
			Detail: fmt.Sprintf("the user may not describe the state topics of other links on cluster %s: %s", ps.cluster.Name(), consequence),
			Remedy: "none if no other link copies to that cluster; else allow reading their state topics: " + readGrant(grants.Name{Text: "lockstep.", Prefixed: true}),
		})
	}
	for _, link := range slices.Sorted(maps.Keys(ps.byLink)) {
		p := ps.byLink[link]
		topic := statelog.Topic(link)
		for _, c := range p.claims {
			if c.State != released {
				s.claims[c.Mirror] = append(s.claims[c.Mirror], linkClaim{link, c})
			}
		}
		what := fmt.Sprintf("state topic %s on cluster %s cannot be read", topic, ps.cluster.Name())
		switch {
		case p.err == nil:
		case errors.Is(p.err, kerr.TopicAuthorizationFailed):
			s.warnings = append(s.warnings, Warning{what + " by this user: " + consequence, "allow it: " + readGrant(grants.Name{Text: topic})})
		case isPermanent(p.err):
			s.warnings = append(s.warnings, Warning{fmt.Sprintf("%s (%v): %s", what, p.err, consequence),
				"run the same release for both links, or delete the topic if no link uses it"})
		case time.Since(p.failingSince) >= ps.timeoutFor(link, timeout):
			s.warnings = append(s.warnings, Warning{what + " at present: " + consequence, "check that all of its partitions have a leader; lockstep retries"})
		case s.err == nil:
			s.err = fmt.Errorf("%s yet: %w", what, p.err)
		}
	}
	return s
}

// isPermanent reports whether reading again would fail again.
func isPermanent(err error) bool {
	_, settings := errors.AsType[*statelog.SettingsError](err)
	_, newer := errors.AsType[*offsetsync.NewerFormatError](err)
	return settings || newer || errors.Is(err, offsetsync.ErrMalformed) || errors.Is(err, errNoStateTopic)
}

func readGrant(n grants.Name) string { return grants.Hint("Read", grants.Named(grants.Topic, n)) }
