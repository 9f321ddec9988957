package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// azureDomains are Azure's clouds, the public one first. Credentials are sent to no other domain.
var azureDomains = []string{"blob.core.windows.net", "blob.core.usgovcloudapi.net", "blob.core.chinacloudapi.cn", "blob.core.cloudapi.de"}

// azureAccount says where a storage account is. Its variables and URL parameters have the names that gocloud gives them.
type azureAccount struct {
	name, domain, protocol string
	cdn, emulator          bool
}

func azureAccountFromEnv() azureAccount {
	a := azureAccount{
		name:     cmp.Or(os.Getenv("AZURE_STORAGE_ACCOUNT"), connectionSetting("AccountName")),
		protocol: cmp.Or(os.Getenv("AZURE_STORAGE_PROTOCOL"), connectionSetting("DefaultEndpointsProtocol")),
		domain:   os.Getenv("AZURE_STORAGE_DOMAIN"),
	}
	a.cdn, _ = strconv.ParseBool(os.Getenv("AZURE_STORAGE_IS_CDN"))
	a.emulator, _ = strconv.ParseBool(os.Getenv("AZURE_STORAGE_IS_LOCAL_EMULATOR"))
	return a
}

// connectionSetting returns a setting of the environment's connection string, or "".
func connectionSetting(name string) string {
	connection := cmp.Or(os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), os.Getenv("AZURE_STORAGEBLOB_CONNECTIONSTRING"))
	for setting := range strings.SplitSeq(connection, ";") {
		if value, ok := strings.CutPrefix(setting, name+"="); ok && value != "" && !strings.Contains(value, "=") {
			return value
		}
	}
	return ""
}

func (a *azureAccount) applyParameters(q url.Values) (err error) {
	for name, values := range q {
		if len(values) > 1 {
			return fmt.Errorf("the URL repeats the parameter %q", name)
		}
		switch name {
		case "storage_account":
			a.name = values[0]
		case "domain":
			a.domain = values[0]
		case "protocol":
			a.protocol = values[0]
		case "cdn":
			err = takeBool(q, name, &a.cdn)
		case "localemu":
			err = takeBool(q, name, &a.emulator)
		default:
			err = fmt.Errorf("unknown query parameter %q; there are storage_account, domain, protocol, cdn and localemu", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// address returns the URL of the account's blob service. Its errors repeat no value, which could be a misplaced secret.
func (a azureAccount) address() (string, error) {
	domain, protocol := strings.ToLower(cmp.Or(a.domain, azureDomains[0])), strings.ToLower(cmp.Or(a.protocol, "https"))
	switch {
	case a.name == "":
		return "", errors.New("no storage account: add one to the URL, as in ?storage_account=NAME, or set AZURE_STORAGE_ACCOUNT")
	case strings.ContainsFunc(a.name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }):
		return "", errors.New("the name of a storage account has only letters and digits")
	case a.emulator && (protocol != "http" || !isLoopbackHost(domain)):
		return "", errors.New("localemu=true needs protocol=http and a domain on this machine, as host:port without a path, such as 127.0.0.1:10000")
	case a.emulator:
		return "http://" + domain + "/" + a.name, nil
	case protocol != "https":
		return "", errors.New("the protocol must be https, or http with localemu=true")
	case !slices.Contains(azureDomains, domain):
		return "", errors.New("the domain is none of " + strings.Join(azureDomains, ", "))
	case a.cdn:
		return "https://" + domain, nil
	}
	return "https://" + a.name + "." + domain, nil
}

// isLoopbackHost reports whether text is a host on this machine, with nothing but an optional port.
func isLoopbackHost(text string) bool {
	u, err := url.Parse("http://" + text)
	if err != nil || u.Host != text {
		return false
	}
	host := strings.TrimSuffix(u.Hostname(), ".")
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || host == "localhost" || strings.HasSuffix(host, ".localhost")
}
