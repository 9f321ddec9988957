package config

import "reflect"

// Reload says how a running service takes over a changed value.
type Reload string

// The ways. None of them disturbs a lane that the change does not concern. A change of rules is live: the lanes whose
// rules change are reopened.
const (
	ReloadLive    Reload = "live"    // while everything goes on
	ReloadLink    Reload = "link"    // the links concerned end cleanly and start again
	ReloadRestart Reload = "restart" // when the service is started again; the old value stays in force until then
)

// Words says the same as the documentation does.
func (r Reload) Words() string {
	return map[Reload]string{
		ReloadLive: "immediately", ReloadLink: "automatic link restart", ReloadRestart: "needs a restart",
	}[r]
}

// InForce returns what a running service may go by when its configuration was loaded anew: the new one, with the old
// values of the keys that need a restart. It changes neither of its arguments.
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
