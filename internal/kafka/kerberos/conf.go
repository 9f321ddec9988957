package kerberos

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
)

// conf is the content of krb5.conf.
type conf struct {
	source string              // the file names, for messages
	values map[string][]string // by confKey, in the order of the files
}

// confKey joins a section, its subsections and a name.
func confKey(path ...string) string { return strings.Join(path, "\n") }

// list returns the words of all values of a name.
func (c *conf) list(path ...string) []string {
	return words(strings.Join(c.values[confKey(path...)], " "))
}

func words(value string) []string { return strings.Fields(strings.ReplaceAll(value, ",", " ")) }

// first returns the value that counts if a name is repeated.
func (c *conf) first(path ...string) string { return cmp.Or(c.values[confKey(path...)]...) }

func (c *conf) option(name string) string { return c.first("libdefaults", name) }

func (c *conf) disables(name string) bool {
	return slices.Contains([]string{"false", "no", "n", "off", "nil", "0"}, strings.ToLower(c.option(name)))
}

func (c *conf) clockSkew() time.Duration {
	for _, unit := range []string{"", "s"} {
		if d, err := time.ParseDuration(c.option("clockskew") + unit); err == nil && d > 0 {
			return d
		}
	}
	return 5 * time.Minute
}

// realmOf returns the realm that [domain_realm] gives a host, or "".
func (c *conf) realmOf(host string) string {
	for host != "" {
		_, parent, _ := strings.Cut(host, ".")
		if realm := cmp.Or(c.first("domain_realm", host), c.first("domain_realm", "."+parent)); realm != "" {
			return realm
		}
		host = parent
	}
	return ""
}

// aesTypes are the supported encryption types by preference. Those with SHA-2 come last, since brokers on Java 8 lack them.
var aesTypes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// encryptionTypes returns the supported types that an option such as default_tkt_enctypes allows.
func (c *conf) encryptionTypes(option string) []int32 {
	allowed := map[int32]bool{}
	for _, word := range words(strings.ToLower(cmp.Or(c.option(option), c.option("permitted_enctypes"), "default"))) {
		name := strings.TrimLeft(word, "+-")
		for _, id := range aesTypes {
			if name == "default" || name == "aes" || etypeID.ETypesByName[name] == id {
				allowed[id] = word[0] != '-'
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(aesTypes), func(id int32) bool { return !allowed[id] })
}
