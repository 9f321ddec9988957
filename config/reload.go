package config

import "reflect"

// Reload says how a running service applies a changed value.
type Reload string

// The reload modes. None of them disturbs a lane that the change does not concern. A change of rules is live: the lanes whose
// rules change are reopened.
const (
	ReloadLive    Reload = "live"    // while the links keep running
	ReloadLink    Reload = "link"    // the links concerned stop cleanly and restart
	ReloadRestart Reload = "restart" // at the service's next start; the old value stays active until then
)

// Words returns the mode's name in the documentation.
func (r Reload) Words() string {
	return map[Reload]string{
		ReloadLive: "immediately", ReloadLink: "automatic link restart", ReloadRestart: "needs a restart",
	}[r]
}

// InForce returns the configuration that is active after a reload: loaded, with the old values of the keys that need a
// restart. It changes neither of its arguments.
func InForce(old, loaded *Config) *Config {
	next := *loaded
	keepOld(keyTree(), reflect.ValueOf(old).Elem(), reflect.ValueOf(&next).Elem())
	// The listeners stay as they are, so tokens that are safe only with the new ones wait for the restart too.
	if has := len(next.API.TokenList()) > 0; has && next.Members.Unsecured() || !has && !isLoopback(next.API.Listen) {
		next.API.Tokens = old.API.Tokens
	}
	return &next
}

// keepOld copies the values that need a restart. Only single sections have such keys: clusters and links can come and go.
func keepOld(n *node, old, next reflect.Value) {
	for _, c := range n.children {
		from, to := field(old, c.segment), field(next, c.segment)
		switch {
		case (c.leaf() || c.Optional) && c.Reload == ReloadRestart:
			to.Set(from)
		case c.Type == TypeSection:
			keepOld(c, from, to)
		}
	}
}

// field returns the field of a struct that holds the key of that name.
func field(v reflect.Value, key string) reflect.Value {
	for i := range v.NumField() {
		if name := yamlName(v.Type().Field(i)); name == key {
			return v.Field(i)
		}
	}
	return reflect.Value{}
}
