package config

import (
	"strings"

	"lockstep/internal/base/xslices"
)

// yamlKeys builds a YAML mapping in one line. Its methods add a key, unless the value is zero.
type yamlKeys []string

func (k yamlKeys) String() string { return "{" + strings.Join(k, ", ") + "}" }

func (k yamlKeys) add(given bool, key, value string) yamlKeys {
	if !given {
		return k
	}
	return append(k, key+": "+value)
}

func (k yamlKeys) text(key, text string) yamlKeys { return k.add(text != "", key, yamlText(text)) }

func (k yamlKeys) span(key string, d Duration) yamlKeys { return k.add(d != 0, key, d.String()) }

func (k yamlKeys) section(key string, keys yamlKeys) yamlKeys {
	return k.add(len(keys) > 0, key, keys.String())
}

func (k yamlKeys) list(key string, texts []string) yamlKeys {
	return k.add(texts != nil, key, "["+strings.Join(xslices.Map(texts, yamlText), ", ")+"]")
}

// filled is list for a key whose default is empty.
func (k yamlKeys) filled(key string, texts []string) yamlKeys {
	if len(texts) == 0 {
		return k
	}
	return k.list(key, texts)
}

func yamlText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
