package properties

import (
	"slices"
	"strings"
)

const (
	jwtBearerRetriever = kafkaSecurity + "oauthbearer.JwtBearerJwtRetriever"
	jwtAssertionType   = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
)

// chooseCredential keeps what Kafka's client would use of several OAuth credentials: a ready assertion, else a private key if
// there is an issuer, else the client secret.
func (c *client) chooseCredential() {
	if e, ok := c.file.Lookup("sasl.oauthbearer.jwt.retriever.class"); ok {
		if class, _ := c.providers.Expand(e.Value); class == jwtBearerRetriever { // an error has been reported
			c.set(e, "sasl.grant_type", "jwt-bearer")
			c.drop("sasl.client_")
		}
	}
	switch {
	case c.has("sasl.assertion") || c.has("sasl.assertion"+InFile):
		c.drop("sasl.assertion_")
		c.drop("sasl.client_secret")
	case slices.ContainsFunc(c.settings, func(s Setting) bool { return s.Key == "sasl.grant_type" && s.Value == "jwt-bearer" }):
	case c.has("sasl.assertion_issuer"):
		c.drop("sasl.client_secret")
	case c.has("sasl.client_secret"):
		c.drop("sasl.assertion_")
	}
}

// has reports whether a key has a value or is refused.
func (c *client) has(key string) bool {
	return slices.ContainsFunc(c.settings, func(s Setting) bool { return s.Key == key })
}

// drop removes the values of all keys with a prefix. Refusals stay, since they may concern a whole login module.
func (c *client) drop(prefix string) {
	c.settings = slices.DeleteFunc(c.settings, func(s Setting) bool { return s.Err == nil && strings.HasPrefix(s.Key, prefix) })
}
