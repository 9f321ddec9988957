// Package kerberos gets tickets from a KDC with a keytab (RFC 4120), and presents them to a broker (RFC 4752). It stores no tickets,
// and no goroutine outlives a call.
//
// Ciphers, message encodings and the keytab format come from gokrb5. Its client is not used: it takes no context, reduces the KDC's
// errors to text, and does not follow the includes of krb5.conf.
package kerberos
