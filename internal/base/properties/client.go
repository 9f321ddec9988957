package properties

import (
	"regexp"
	"slices"
	"strings"
)

// Setting is a key of a Lockstep cluster with the value that a properties file gives it, or the reason why it has none.
type Setting struct {
	Key    string   // below clusters.NAME, such as sasl.username; "" for a refusal that no other setting can remedy
	Value  string   // of a single value; tls and sasl themselves have none
	List   []string // of a list
	Line   int
	Origin string // the file's key, such as sasl.jaas.config
	Err    error  // a predicate whose subject is Origin

	Warning string // a predicate too, about a value that is used
}

// Overrides is what the configuration around a properties file says, which wins over the file.
type Overrides struct {
	TLS, SASL bool   // turned on, whatever security.protocol says
	Mechanism string // as Lockstep names it; "" leaves it to the file

	// KeepSecrets leaves the variables of config providers in the values of secrets, so that they need not be readable.
	KeepSecrets bool
	// Beside is passed to NewProviders.
	Beside []string
}

// IsSecret reports whether the Key of a Setting is one whose value must not be shown.
func IsSecret(key string) bool {
	return strings.HasSuffix(key, "password") || strings.HasSuffix(key, "_pem") || slices.Contains([]string{"sasl.client_secret", "sasl.token", "sasl.assertion"}, key)
}

// Client returns the settings with which a client connects, and the further files that config providers read for them. It knows
// the keys of Kafka's Java client and those of librdkafka. A security key that Lockstep cannot honour gives a Setting with Err.
// All other keys are ignored.
func Client(f File, o Overrides, lookupEnv func(string) (string, bool)) (settings []Setting, files []string) {
	c := &client{file: f, providers: NewProviders(f, lookupEnv, o.Beside), keepSecrets: o.KeepSecrets}
	written := c.brokers()
	tls, sasl := c.protocol(o)
	if wrong := ListenerMismatch(written, tls, sasl); wrong != "" {
		c.settings[0].Warning = wrong + ": only security.protocol turns that on" // the brokers come first
	}
	if tls {
		c.tls()
	}
	if sasl {
		c.sasl(o.Mechanism)
	}
	if e, ok := f.Lookup("security.providers"); ok && e.Value != "" && (tls || sasl) {
		c.refuse(e, "", "names Java classes, which Lockstep cannot run: remove it")
	}
	return c.settings, c.providers.read
}

// client translates one file.
type client struct {
	file      File
	providers *Providers
	settings  []Setting

	keepSecrets bool
}

// refusal is a Setting's Err.
type refusal string

func (r refusal) Error() string { return string(r) }

func (c *client) refuse(e Entry, key, what string) {
	c.settings = append(c.settings, Setting{Key: key, Line: e.Line, Origin: e.Key, Err: refusal(what)})
}

// set adds a setting. An empty value is none.
func (c *client) set(e Entry, key, value string) {
	if value != "" {
		c.settings = append(c.settings, Setting{Key: key, Value: value, Line: e.Line, Origin: e.Key})
	}
}

func (c *client) setList(e Entry, key string, list []string) {
	if len(list) > 0 {
		c.settings = append(c.settings, Setting{Key: key, List: list, Line: e.Line, Origin: e.Key})
	}
}

func (c *client) turnOn(e Entry, section string) {
	c.settings = append(c.settings, Setting{Key: section, Line: e.Line, Origin: e.Key})
}

// get returns the entry of a name with its variables replaced. If that fails, it refuses the setting key, and ok is false.
func (c *client) get(name, key string) (e Entry, ok bool) {
	if e, ok = c.file.Lookup(name); !ok {
		return e, false
	}
	return c.expand(e, key, c.keepSecrets && IsSecret(key))
}

// expand replaces the variables of an entry, or with keep only checks them.
func (c *client) expand(e Entry, key string, keep bool) (_ Entry, ok bool) {
	err := c.providers.check(e.Value)
	if !keep {
		e.Value, err = c.providers.Expand(e.Value)
	}
	if err != nil {
		c.refuse(e, key, err.Error())
	}
	return e, err == nil
}

// rename says that the value of a file's key, or of a login module's option, is that of a setting.
type rename struct{ name, key string }

func keyOf(renames []rename, name string) string {
	if i := slices.IndexFunc(renames, func(r rename) bool { return r.name == name }); i >= 0 {
		return renames[i].key
	}
	return ""
}

func (c *client) copy(renames []rename) {
	for _, r := range renames {
		if e, ok := c.get(r.name, r.key); ok {
			c.set(e, r.key, e.Value)
		}
	}
}

var kafkaKey = regexp.MustCompile(`^[a-z0-9.]+$`)

// refuseOthers refuses each key with the prefix that has a value and is not known.
func (c *client) refuseOthers(prefix string, known func(name string) bool) {
	last := map[string]int{}
	for i, e := range c.file {
		last[e.Key] = i
	}
	for i, e := range c.file {
		if last[e.Key] != i || !strings.HasPrefix(e.Key, prefix) || e.Value == "" || known(e.Key) {
			continue
		}
		if !kafkaKey.MatchString(e.Key) {
			e.Key = "a key that starts with " + prefix
		}
		c.refuse(e, "", "is a security setting that Lockstep does not support: correct it, or remove it if the login works without it")
	}
}

// fields splits a list at commas and blanks.
func fields(value string) []string { return strings.Fields(strings.ReplaceAll(value, ",", " ")) }

// brokers returns the addresses as they are written, with their listener names.
func (c *client) brokers() (written []string) {
	e, ok := c.get("bootstrap.servers", "brokers")
	if !ok {
		return nil
	}
	written = fields(e.Value)
	list := make([]string, len(written))
	for i, broker := range written {
		_, list[i] = CutListener(broker)
	}
	c.setList(e, "brokers", list)
	return written
}

// protocol reports whether the connection has TLS and SASL.
func (c *client) protocol(o Overrides) (tls, sasl bool) {
	e, ok := c.get("security.protocol", "")
	if e.Line == 0 {
		c.needsProtocol(o)
	}
	if !ok {
		return o.TLS, o.SASL
	}
	name := strings.ToUpper(e.Value)
	if !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, name) {
		c.refuse(e, "", "is none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL; a comment needs a line of its own, and a value no quotes")
		return o.TLS, o.SASL
	}
	if tls = strings.HasSuffix(name, "SSL"); tls {
		c.turnOn(e, "tls")
	}
	if sasl = strings.HasPrefix(name, "SASL"); sasl {
		c.turnOn(e, "sasl")
	}
	return tls || o.TLS, sasl || o.SASL
}

// needsProtocol refuses a login or a store without security.protocol. Java would connect in plain text, without a login.
func (c *client) needsProtocol(o Overrides) {
	for _, e := range c.file {
		login := slices.Contains([]string{"sasl.jaas.config", "sasl.mechanism", "sasl.mechanisms", "sasl.username"}, e.Key)
		if e.Value != "" && (login && !o.SASL || keyOf(tlsKeys, e.Key) != "" && !o.TLS) {
			c.refuse(e, "", "has no effect without security.protocol: add security.protocol=SASL_SSL, SASL_PLAINTEXT or SSL")
			return
		}
	}
}
