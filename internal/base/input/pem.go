package input

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// ReadPEM reads a file of certificates or of a key, and returns it as encoding/pem needs it: in UTF-8, without a byte order mark
// and without indentation. Text between the blocks may be in any encoding.
func ReadPEM(path string) ([]byte, error) {
	data, err := ReadRegular(path, MaxPEM)
	if err != nil {
		return nil, err
	}
	return PEM(strconv.Quote(path), data)
}

// PEM is ReadPEM for what was read already. name is the subject of its errors. Blocks may lack their line breaks, as they do in
// a Java properties file.
func PEM(name string, data []byte) ([]byte, error) {
	data, err := toUTF8(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if !bytes.Contains(data, []byte("-----BEGIN ")) {
		return nil, fmt.Errorf("%s holds no PEM block%s", name, conversionHint(data))
	}
	var out []byte
	for line := range strings.Lines(withLF(data)) {
		if line = Trim(line); strings.HasPrefix(line, "-----BEGIN ") && strings.Contains(line, "-----END ") {
			line = Trim(pemBoundary.ReplaceAllString(line, "\n$0\n"))
		}
		out = append(append(out, line...), '\n')
	}
	return out, nil
}

var pemBoundary = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)

// LoadKeyPair reads a certificate and its key with ReadPEM and passes them to parse, which is tls.X509KeyPair.
func LoadKeyPair[T any](certFile, keyFile string, parse func(cert, key []byte) (T, error)) (pair T, err error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return pair, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return pair, err
	}
	return parse(cert, key)
}

// conversionHint names the formats in which Java clients have their certificates.
func conversionHint(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		return ": it is a Java keystore; convert it with keytool -importkeystore -deststoretype PKCS12, then with openssl pkcs12 -nodes"
	case bytes.HasPrefix(data, []byte("\x30\x82")):
		return ": it is PKCS #12 or DER; convert it with openssl pkcs12 -nodes, or with openssl x509 -inform der"
	}
	return ""
}
