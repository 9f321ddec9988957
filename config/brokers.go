package config

import "lockstep/internal/base/properties"

// cutListeners removes names such as PLAINTEXT:// from a cluster's brokers. One that speaks of TLS or SASL needs that section.
func (l *loader) cutListeners(name string) {
	c, at := l.config.Clusters[name], path{"clusters", name, "brokers"}
	if wrong := properties.ListenerMismatch(c.Brokers, c.TLS != nil, c.SASL != nil); wrong != "" && l.ok(at) {
		l.fault(Fault{Place: l.place(at, l.whole()), What: wrong + ": configure that under clusters.NAME, or by security.protocol in its properties file",
			Allowed: "host:port alone, if the listener does not need it"}, at)
	}
	addresses := make([]string, len(c.Brokers))
	for i, broker := range c.Brokers {
		_, addresses[i] = properties.CutListener(broker)
	}
	c.Brokers = addresses
	l.config.Clusters[name] = c
}
