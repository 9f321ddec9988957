package properties

import (
	"slices"
	"strings"
)

const keytabKey = "sasl.keytab_file"

var kerberosLogin = login{
	secret: keytabKey,
	keys: []rename{
		{"sasl.kerberos.service.name", "sasl.service_name"},
		// librdkafka
		{"sasl.kerberos.keytab", keytabKey},
		{"sasl.kerberos.principal", "sasl.principal"},
	},
	options: []rename{{"keyTab", keytabKey}, {"principal", "sasl.principal"}, {"serviceName", "sasl.service_name"}},
	// Java reads neither client nor renewTicket, but many published examples have them.
	ignored: []string{
		"useKeyTab", "storeKey", "doNotPrompt", "refreshKrb5Config", "isInitiator", "debug", "useTicketCache", "ticketCache", "renewTGT",
		"useFirstPass", "tryFirstPass", "storePass", "clearPass", "client", "renewTicket",
	},
}

// impliedKerberos returns the entry which shows that a file without sasl.mechanism relies on its default, GSSAPI. Other files
// have probably lost the key. With overridden, only the login module counts, since stray sasl.kerberos keys are common.
func (c *client) impliedKerberos(overridden bool) (Entry, bool) {
	if e, ok := c.file.Lookup("sasl.jaas.config"); ok && strings.Contains(e.Value, "LoginModule") {
		return e, strings.Contains(e.Value, ".Krb5LoginModule")
	} else if text, err := c.providers.Expand(e.Value); err == nil && text != "" {
		return e, strings.Contains(text, ".Krb5LoginModule")
	}
	i := slices.IndexFunc(c.file, func(e Entry) bool { return keyOf(kerberosLogin.keys, e.Key) != "" })
	if i < 0 || overridden {
		return Entry{}, false
	}
	return c.file[i], true
}

// needsKeytab refuses a Kerberos login that uses a ticket cache, a password, or the JVM's own JAAS file.
func (c *client) needsKeytab(mechanism Entry) {
	if c.has(keytabKey) {
		return
	}
	const options = `useKeyTab=true keyTab="FILE" principal="NAME@REALM"`
	if e, _ := c.file.Lookup("sasl.jaas.config"); e.Value != "" {
		c.refuse(e, keytabKey, "has no keyTab, and Lockstep uses no Kerberos ticket cache: create a keytab with ktutil or kadmin, and add "+options)
	} else if mechanism.Line != 0 {
		c.refuse(mechanism, keytabKey, "needs a Kerberos keytab, and Lockstep reads neither a ticket cache nor the JVM's JAAS file: add sasl.jaas.config="+
			kerberosModule+" required "+options+";")
	}
}
