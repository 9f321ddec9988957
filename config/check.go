package config

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"time"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// missing reports the required keys that are absent or empty.
func (l *loader) missing() {
	needsLinks := !l.source.ClustersOnly && l.ok(path{"archives"}) && !l.hasEntries(path{"archives"})
	l.schema.walk(func(n *node) {
		if required := n.Required || needsLinks && n.Path == "links"; !required {
			return
		}
		for _, p := range l.instances(n) {
			if !l.on(n, p) || !l.ok(p) || n.container() && l.hasEntries(p) {
				continue
			}
			if wrong := l.absent(n, p); wrong != "" {
				l.fault(Fault{Place: l.place(p, l.whole()), What: wrong, Allowed: n.allowed()}, p)
			}
		}
	})
}

// hasEntries reports whether any entry was given below p, valid or not.
func (l *loader) hasEntries(p path) bool {
	for key := range l.places {
		if strings.HasPrefix(key, p.key()+delim) {
			return true
		}
	}
	for key := range l.bad {
		if strings.HasPrefix(key, p.key()+delim) {
			return true
		}
	}
	return false
}

func (l *loader) absent(n *node, p path) string {
	if !l.has(p) {
		return "is missing"
	}
	if n.container() {
		return "is empty"
	}
	if list, ok := l.given.Get(p.key()).([]string); ok && len(list) == 0 {
		return "is empty"
	}
	return ""
}

// check runs the checks that involve several values, or inputs outside the configuration such as files.
func (l *loader) check() {
	l.checkAPI()
	l.checkListeners()
	l.checkMembers()
	for _, name := range l.clusters {
		l.cutListeners(name)
		l.checkCluster(l.config.Clusters[name])
	}
	for i := range l.config.Links {
		l.checkRules(i)
		l.checkRepartition(i)
		l.checkOffsets(i)
		l.checkTransactions(i)
		l.checkMarkers(i)
	}
	for i := range l.config.Links {
		l.checkRenames(i)
	}
	l.relateLinks()
	for i := range l.config.Links {
		l.checkLink(i)
		l.checkMirrorMaker(i)
		l.checkReverse(i)
		l.checkSchemas(i)
		l.checkEvery(i, "drill", l.config.Links[i].Drill.Every, leastDrill)
		l.checkEvery(i, "verify", l.config.Links[i].Verify.Every, leastVerify)
	}
	l.checkLinkNames()
	l.checkLoops()
	l.checkHeartbeats()
	l.checkArchives()
	l.checkSnapshots()
	l.checkUnexpanded()
}

func (l *loader) checkListeners() {
	at := path{"metrics", "listen"}
	if l.config.Metrics.Listen == "" || !l.ok(at) || !l.ok(path{"api", "listen"}) {
		return
	}
	_, port, _ := splitAddress(l.config.API.Listen)
	if port != 0 && sameListener(l.config.Metrics.Listen, l.config.API.Listen) {
		l.fault(Fault{Place: l.place(at, l.whole()), What: quote(l.config.Metrics.Listen) + " takes the port of api.listen", Allowed: "another port"}, at)
	}
}

// sameListener reports whether two listen addresses conflict: they have the same port, and equal hosts or a wildcard host.
func sameListener(a, b string) bool {
	hostA, portA, _ := splitAddress(a)
	hostB, portB, _ := splitAddress(b)
	every := []string{"", "0.0.0.0", "::"}
	return portA == portB && (hostA == hostB || slices.Contains(every, hostA) || slices.Contains(every, hostB))
}

// checkFile checks that a file is readable and not empty. Its content is validated where it is used.
func (l *loader) checkFile(at path, file string) {
	content, err := input.ReadRegular(file, input.MaxPEM)
	wrong := ""
	switch {
	case err != nil:
		wrong = fmt.Sprintf("%s cannot be read: %s", quote(file), input.Cause(err))
	case len(content) == 0:
		wrong = quote(file) + " is empty"
	}
	if wrong != "" {
		l.fault(Fault{Place: l.place(at, l.whole()), What: wrong, Allowed: l.schema.at(at).allowed()}, at)
	}
}

// at returns the node of a real path.
func (n *node) at(p path) *node {
	for _, s := range p {
		n = n.step(s)
	}
	return n
}

func (l *loader) checkLink(i int) {
	link, at := &l.config.Links[i], path{"links", index(i)}
	l.checkSlice(link, at)
	source, target := at.add("source"), at.add("target")
	known := l.checkEnd(source, link.Source)
	known = l.checkEnd(target, link.Target) && known
	if !known {
		return
	}
	if link.Source == link.Target {
		l.fault(Fault{Place: l.place(target, l.whole()), What: "is " + quote(link.Target) + ", the source itself", Allowed: "another cluster"}, target)
		return
	}
	a, b := l.config.Clusters[link.Source], l.config.Clusters[link.Target]
	if broker := sharedBroker(a, b); broker != "" {
		l.fault(Fault{Place: l.place(target, l.whole()), What: fmt.Sprintf("%s and %s are one cluster: both have the broker %s", quote(a.Name), quote(b.Name), broker), Allowed: "another cluster"}, target)
	}
	if as := link.Failover.FenceAs; as != "" {
		l.checkEnd(at.add("failover").add("fence_as"), as)
	}
}

// checkEnd reports a name that is not under clusters. known is also false if the key or the cluster has a fault already.
func (l *loader) checkEnd(at path, name string) (known bool) {
	if !l.ok(at) {
		return false
	}
	if slices.Contains(l.clusters, name) {
		return l.ok(path{"clusters", name})
	}
	if !l.bad[path{"clusters", name}.key()] {
		l.fault(Fault{Place: l.place(at, l.whole()), What: "there is no cluster " + quote(name), Allowed: strings.Join(l.clusters, ", "), Nearest: input.Nearest(name, l.clusters)}, at)
	}
	return false
}

// sharedBroker returns a broker address that both clusters have, or "". Clusters with different TLS server names share none,
// since a proxy that routes by server name can serve both at one address.
func sharedBroker(a, b Cluster) string {
	if a.TLS != nil && b.TLS != nil && a.TLS.ServerName != b.TLS.ServerName {
		return ""
	}
	others := xslices.Set(b.Brokers, canonicalAddress)
	for _, broker := range a.Brokers {
		if address := canonicalAddress(broker); address != "" && others[address] {
			return broker
		}
	}
	return ""
}

// canonicalAddress returns the same text for different spellings of one host:port, and "" for anything else.
func canonicalAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(strings.ToLower(host), port)
}

// checkLinkNames rejects equal names, and names that differ only in dots and underscores. Their state topics would collide,
// since Kafka's metric names do not distinguish those characters.
func (l *loader) checkLinkNames() {
	first := map[string]int{}
	for i, link := range l.config.Links {
		at := path{"links", index(i), "name"}
		if !l.ok(at) || link.Name == "" {
			continue
		}
		key := strings.ReplaceAll(link.Name, ".", "_")
		j, taken := first[key]
		if !taken {
			first[key] = i
			continue
		}
		wrong := fmt.Sprintf("%s is the name of links[%d] too", quote(link.Name), j)
		if other := l.config.Links[j].Name; other != link.Name {
			wrong = fmt.Sprintf("%s differs from %s of links[%d] only in dots and underscores, which Kafka treats as the same", quote(link.Name), quote(other), j)
		}
		l.fault(Fault{Place: l.place(at, l.whole()), What: wrong, Allowed: "a name that no other link has"}, at)
	}
}

// checkEvery rejects a schedule of link i whose interval is shorter than least.
func (l *loader) checkEvery(i int, section string, every Duration, least time.Duration) {
	at := path{"links", index(i), section, "every"}
	if l.ok(at) && every > 0 && time.Duration(every) < least {
		l.fault(Fault{Place: l.place(at, l.whole()), What: every.String() + " is less than " + Duration(least).String(), Allowed: l.schema.at(at).allowed()}, at)
	}
}
