package quota

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Users is the drift.Part that reports the source's SCRAM users that the target lacks. It writes nothing, since brokers never
// return credentials.
type Users struct{ o Options }

// NewUsers returns Users. It does no I/O.
func NewUsers(o Options) *Users { return &Users{o} }

// Kind implements drift.Part.
func (u *Users) Kind() drift.Kind { return drift.User }

// Pass implements drift.Part. Users are compared only if the link syncs ACLs or quotas, which refer to them.
func (u *Users) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	enabled := s.Link.Quotas.Sync || s.Link.ACLs.Sync
	someTopicsOnly := s.Order != nil && !s.Order.Covers("")
	if !enabled || u.o.Source.IsArchive() || s.Promotes() || someTopicsOnly {
		return drift.Outcome{Condition: drift.Off}
	}
	target, err := describeUsers(ctx, u.o.Target)
	if err != nil {
		return unavailableOutcome(u.o.Target, "SCRAM users", "Describe", err)
	}
	named := u.usersWithQuotas(ctx, s)
	source, err := describeUsers(ctx, u.o.Source)
	if err != nil {
		o := unavailableOutcome(u.o.Source, "SCRAM users", "Describe", err)
		o.Items = missingQuotaUsers(named, target)
		if len(o.Items) > 0 {
			o.Condition = drift.Partly
		}
		return o
	}
	return drift.Outcome{Condition: drift.OK, Items: missingCredentials(source, target, named)}
}

// LackingUsers names the wanted SCRAM users that the target lacks, each with a mechanism. It reports false if a request fails.
// Without DESCRIBE it names none, and sends no request that a broker would log as denied.
func LackingUsers(ctx context.Context, src, dst *kafka.Cluster, wanted func(principal string) bool) ([]string, bool) {
	if !src.MayDescribeCluster(ctx) || !dst.MayDescribeCluster(ctx) {
		return nil, true
	}
	source, srcErr := describeUsers(ctx, src)
	target, dstErr := describeUsers(ctx, dst)
	maps.DeleteFunc(source, func(user string, _ mechanisms) bool { return !wanted("User:" + user) })
	return xslices.Map(missingCredentials(source, target, nil), func(i drift.Item) string { return i.Name }), srcErr == nil && dstErr == nil
}

// usersWithQuotas returns the users that the source's quotas name. It returns none if quotas are not synced or cannot be read;
// Part reports that error.
func (u *Users) usersWithQuotas(ctx context.Context, s drift.Scope) map[string]bool {
	out := make(map[string]bool)
	if !s.Link.Quotas.Sync {
		return out
	}
	quotas, err := describeQuotas(ctx, u.o.Source)
	if err != nil {
		return out
	}
	for l := range quotas {
		if name, ok := l.entity.user(); ok && !l.entity.matchesClient(u.o.Own) {
			out[name] = true
		}
	}
	return out
}

// mechanisms is the set of one user's SCRAM mechanisms.
type mechanisms map[string]bool

// scramNames are the mechanisms by their numbers in the protocol.
var scramNames = map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}

// describeUsers returns the SCRAM users of a cluster.
func describeUsers(ctx context.Context, c *kafka.Cluster) (map[string]mechanisms, error) {
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, c.Admin())
	if err == nil {
		err = drift.BrokerError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("read the SCRAM users of cluster %s: %w", c.Name(), err)
	}
	out := make(map[string]mechanisms)
	for _, r := range resp.Results {
		if err := drift.BrokerError(r.ErrorCode, r.ErrorMessage); err != nil {
			if errors.Is(err, kerr.ResourceNotFound) {
				continue // deleted during the request
			}
			return nil, fmt.Errorf("read SCRAM user %s of cluster %s: %w", r.User, c.Name(), err)
		}
		has := make(mechanisms)
		for _, i := range r.CredentialInfos {
			if name, ok := scramNames[i.Mechanism]; ok {
				has[name] = true
			}
		}
		out[r.User] = has
	}
	return out, nil
}

// missingCredentials returns the users and mechanisms that the target does not have. named are the users with a quota. It is pure.
func missingCredentials(source, target map[string]mechanisms, named map[string]bool) (items []drift.Item) {
	for _, user := range slices.Sorted(maps.Keys(source)) {
		for _, mechanism := range slices.Sorted(maps.Keys(source[user])) {
			has := target[user]
			if has[mechanism] {
				continue
			}
			i := missingUserItem(user, mechanism)
			i.Source = drift.Text("set")
			i.Why = "the target has no SCRAM user of this name, and passwords cannot be read from a broker"
			if len(has) > 0 {
				i.Why = "the target's user lacks this mechanism, and passwords cannot be read from a broker"
			}
			if named[user] {
				i.Why += "; a quota names it"
			}
			items = append(items, i)
		}
	}
	return items
}

// missingQuotaUsers returns the users that have quotas but no credentials on the target. It is the fallback if the source's
// users cannot be read.
func missingQuotaUsers(named map[string]bool, target map[string]mechanisms) (items []drift.Item) {
	for _, user := range slices.Sorted(maps.Keys(named)) {
		if _, ok := target[user]; ok {
			continue
		}
		i := missingUserItem(user, scramNames[1])
		i.Name = user
		i.Why = "a quota names it and the target has no SCRAM user of this name; it may log in some other way"
		items = append(items, i)
	}
	return items
}

func missingUserItem(user, mechanism string) drift.Item {
	create := fmt.Sprintf("kafka-configs.sh --bootstrap-server SERVER --alter --add-config '%s=[password=…]' --entity-type users --entity-name %s", mechanism, shellQuote(user))
	remedy, advice := model.Command{Line: create}.In("", "").Fields()
	return drift.Item{Kind: drift.User, Name: user + " " + mechanism, State: drift.Missing, Side: drift.Target, Remedy: remedy, Advice: advice}
}

// shellQuote quotes s as one shell word, if needed.
func shellQuote(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_.@", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
