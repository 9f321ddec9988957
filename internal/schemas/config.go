package schemas

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
)

// The keys of a config that the sync knows. It copies all others as they are.
const (
	keyLevel     = "compatibility"
	keyNormalize = "normalize"
	keyAlias     = "alias"
)

// subjectConfig is the config of a subject, a context or a registry. nil is none.
type subjectConfig map[string]json.RawMessage

// UnmarshalJSON spells equal configs alike, and as a request has to.
func (c *subjectConfig) UnmarshalJSON(text []byte) error {
	var values map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&values); err != nil {
		return err
	}
	if level := values["compatibilityLevel"]; level != nil {
		values[keyLevel] = level
	}
	*c = subjectConfig{}
	for key, value := range values {
		if key != "compatibilityLevel" && value != nil && value != "" && (key != keyNormalize || value != false) {
			(*c)[key], _ = json.Marshal(value) // it has just been decoded
		}
	}
	return nil
}

// differences returns the keys that have other values in o, in order.
func (c subjectConfig) differences(o subjectConfig) []string {
	all := subjectConfig{}
	maps.Copy(all, c)
	maps.Copy(all, o)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return bytes.Equal(c[key], o[key]) })
}

func (c subjectConfig) without(keys ...string) subjectConfig {
	out := subjectConfig{}
	for key, value := range c {
		if !slices.Contains(keys, key) {
			out[key] = value
		}
	}
	return out
}

// config returns a subject's own config, or with inherit its effective one. The result is nil if the registry cannot report that.
func (c *client) config(ctx context.Context, subject string, inherit bool) (out subjectConfig, _ error) {
	err := c.readSetting(ctx, "config", subject, inherit, &out)
	return out, err
}

// inheritedConfig returns the config of a context's subjects that have none of their own.
func (c *client) inheritedConfig(ctx context.Context, prefix string) (subjectConfig, error) {
	config, err := c.config(ctx, prefix, true)
	if err == nil && config == nil {
		return c.config(ctx, "", true)
	}
	return config, err
}

// updateConfig sets some keys of a subject's own config.
func (c *client) updateConfig(ctx context.Context, subject string, keys subjectConfig) error {
	return c.do(ctx, fmt.Sprintf("set the config of %q", subject), http.MethodPut, settingPath("config", subject), keys, nil)
}

// targetConfig is what decides the config of a subject of the target. In Confluent's registry up to 8.3, an own config hides all of
// the inherited one.
type targetConfig struct{ own, inherited subjectConfig }

func (t targetConfig) effective() subjectConfig {
	if t.own != nil {
		return t.own
	}
	return t.inherited
}

// replaceConfig makes want apply to a subject. Only a delete removes keys in every version of the API.
func (c *client) replaceConfig(ctx context.Context, subject string, have targetConfig, want subjectConfig) error {
	if slices.ContainsFunc(have.own.differences(want), func(key string) bool { return want[key] == nil }) {
		err := c.do(ctx, fmt.Sprintf("delete the config of %q", subject), http.MethodDelete, settingPath("config", subject), nil, nil)
		if err != nil && !notFound(err) {
			return err
		}
		have.own = nil
	}
	if len(have.effective().differences(want)) == 0 {
		return nil
	}
	if want[keyNormalize] == nil && have.inherited[keyNormalize] != nil { // for a registry that merges both configs
		want = want.without()
		want[keyNormalize] = json.RawMessage("false")
	}
	return c.updateConfig(ctx, subject, want)
}
