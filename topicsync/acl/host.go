package acl

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"lockstep/internal/kafka"
)

// subnetsLevel is the metadata.version, 4.4-IV1, from which an ACL's host may be a subnet (KIP-1276). Brokers before Kafka 4.4 store
// such an ACL, but compare its host as text.
const subnetsLevel = 32

var errSubnet = errors.New("the cluster does not match subnets, which need metadata.version 4.4-IV1: name single addresses, or upgrade the cluster")

func (b Binding) onSubnet() bool { return strings.Contains(b.Host, "/") }

// Unmatched returns the ACLs that would apply to no client of a cluster, with the reason.
func Unmatched(ctx context.Context, c *kafka.Cluster, bs []Binding) (map[Binding]error, error) {
	out := make(map[Binding]error)
	if !slices.ContainsFunc(bs, Binding.onSubnet) {
		return out, nil
	}
	level, err := kafka.FeatureLevel(ctx, c, "metadata.version")
	if err != nil && !errors.Is(err, kafka.ErrNoFeatures) {
		return nil, err
	}
	for _, b := range bs {
		if b.onSubnet() && level < subnetsLevel {
			out[b] = errSubnet
		}
	}
	return out, nil
}

// withoutUnmatched drops the ACLs that have no effect on a source, since they could have one on the target. An archive reports no
// features, and keeps all.
func withoutUnmatched(ctx context.Context, c *kafka.Cluster, bs []Binding) ([]Binding, error) {
	if !slices.ContainsFunc(bs, Binding.onSubnet) {
		return bs, nil
	}
	level, err := kafka.FeatureLevel(ctx, c, "metadata.version")
	if errors.Is(err, kafka.ErrNoFeatures) || level >= subnetsLevel {
		return bs, nil
	}
	return slices.DeleteFunc(bs, Binding.onSubnet), err
}

// addresses returns the addresses of an ACL's host; invalid if it is neither an address nor a subnet.
func (b Binding) addresses() netip.Prefix {
	if a, err := netip.ParseAddr(b.Host); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
	}
	p, _ := netip.ParsePrefix(b.Host)
	return p
}

// includesHost reports whether an ACL applies to every host that o does.
func (b Binding) includesHost(o Binding) bool {
	outer, inner := b.addresses(), o.addresses()
	return b.Host == wildcard || b.Host == o.Host || outer.Overlaps(inner) && outer.Bits() <= inner.Bits()
}

// sharesHost reports whether two ACLs may apply to the same host. Brokers read some forms that netip does not, such as 010.0.0.1.
func (b Binding) sharesHost(o Binding) bool {
	unread := (b.onSubnet() || o.onSubnet()) && !(b.addresses().IsValid() && o.addresses().IsValid())
	return unread || b.includesHost(o) || o.includesHost(b)
}
