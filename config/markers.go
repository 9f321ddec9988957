package config

// The values of a link's markers.
const (
	MarkersAllow = "allow"
	MarkersNone  = "none"
)

// WritesMarkers reports whether the link may write transaction markers: seals, holes and the reserve.
func (l Link) WritesMarkers() bool { return l.Markers != MarkersNone }

// ClusterOf returns a cluster as a link uses it. markers: none applies to the link's source too, which a failback writes to.
func (c *Config) ClusterOf(l Link, name string) Cluster {
	cluster := c.Clusters[name]
	cluster.NoMarkers = !l.WritesMarkers()
	return cluster
}

// checkMarkers gives a reverse link i its forward link's markers: none, and rejects the keys that need markers.
func (l *loader) checkMarkers(i int) {
	link, at := &l.config.Links[i], path{"links", index(i), "markers"}
	forward, isReverse := l.config.Link(link.ReverseOf)
	if isReverse && !forward.WritesMarkers() {
		link.Markers = MarkersNone
	}
	const needsSeal = " cannot be combined with transactions: whole, because without a seal a late batch can write a part of a transaction twice"
	switch {
	case link.WritesMarkers():
	case isReverse && forward.WritesMarkers():
		l.reject(at, "a reverse link follows link "+forward.Name+", which writes markers", "markers: none in link "+forward.Name)
	case !link.KeepsTransactions():
	case isReverse:
		l.reject(path{"links", index(i), "transactions"}, "markers: none of link "+forward.Name+needsSeal, "all, or markers: allow in link "+forward.Name)
	default:
		l.reject(at, "none"+needsSeal, "allow, or transactions: all")
	}
}
