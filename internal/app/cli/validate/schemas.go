package validate

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/phrase"
	"lockstep/internal/schemas"
)

// registry checks a cluster's schema registry, if it has one.
func (v *validator) registry(ctx context.Context, name string) {
	cluster := v.cfg.Clusters[name]
	if cluster.SchemaRegistry == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	what := "cluster " + name + " schema registry"
	if r := cluster.SchemaRegistry; r.Proxy == config.ProxyAlways && !hasProxy(r.URL) {
		v.add(what, resultWarning, "proxy is always, but the environment names no proxy for this URL, so it is reached directly",
			"set HTTPS_PROXY or HTTP_PROXY, and check NO_PROXY; a loopback address never has a proxy")
	}
	if n, err := schemas.CountSubjects(ctx, cluster); err != nil {
		v.add(what, resultFailed, err.Error(), "check clusters."+name+".schema_registry")
	} else {
		v.add(what, resultOK, phrase.GroupedCount(n, "subject")+" visible", "")
	}
}

func hasProxy(server string) bool {
	u, err := url.Parse(server)
	if err != nil {
		return false
	}
	proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}) // a request reports a malformed one
	return proxy != nil
}

// schemas compares a link's registries with each other and with a sample of its records. A reverse link is left out: until a failback, its source has only copies.
func (v *validator) schemas(ctx context.Context, l config.Link) {
	syncer := schemas.NewSyncer(v.cfg, l, nil).Sampling(v.clusters[l.Source])
	if syncer == nil || l.ReverseOf != "" {
		return
	}
	defer syncer.Close()
	if _, reachable := v.metas[l.Source]; !reachable {
		syncer.Sampling(nil)
	}
	what, s := "link "+l.Name+" schemas", syncer.Preview(ctx, l, nil)
	switch {
	case s.Error != "" && !l.Schemas.Sync: // copying does not need the registries
		v.add(what, resultWarning, "not checked: "+s.Error, "")
	case s.Error != "":
		v.add(what, resultFailed, "not checked: "+s.Error, "")
	case s.Refused > 0:
		p, lacks := s.Problems[0], "cannot be copied"
		if !l.Schemas.Sync {
			lacks = "missing on " + l.Target
		}
		v.add(what, resultFailed, fmt.Sprintf("%s %s; %s: %s", phrase.GroupedCount(s.Refused, "version"), lacks, p.Name(), p.Detail), p.Remedy)
	case l.Schemas.Sync:
		v.add(what, resultOK, fmt.Sprintf("selected: %s; not yet on %s: %s", phrase.GroupedCount(s.Versions, "version"), l.Target, phrase.GroupedCount(s.Missing, "version")), "")
	case s.InRecords > 0:
		v.add(what, resultOK, fmt.Sprintf("%s has the %s of the sampled records", l.Target, phrase.GroupedCount(s.InRecords, "schema")), "")
	}
	if s.Unchecked > 0 {
		v.add(what, resultWarning, "the schema ids in the records of "+phrase.GroupedCount(s.Unchecked, "topic")+" could not be checked",
			"allow Lockstep's users to read those topics, and their subjects in both registries")
	}
	for _, warning := range s.Warnings {
		v.add(what, resultWarning, warning, "")
	}
}
