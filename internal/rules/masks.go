package rules

import (
	"fmt"
	"slices"

	"lockstep/config"
	"lockstep/internal/rules/mask"
)

func (r *rule) addMask(c config.Mask) (err error) {
	m := mask.Mask{Path: mask.TagPath(c.Tag), Kind: mask.Kind(c.With), Value: c.Value, N: c.N, Days: c.Days, Unit: c.Unit, Fraction: c.Fraction, Optional: c.Optional}
	if c.Tag == "" {
		m.Path, err = mask.ParsePath(c.Field)
		if err != nil {
			return fmt.Errorf("field %q: %w", c.Field, err)
		}
	}
	r.paths.Masks, r.infos = append(r.paths.Masks, m), append(r.infos, MaskInfo{Name: m.Path.String(), MayMiss: m.MayMiss()})
	r.masksKey = r.masksKey || m.Path.Root() == mask.RootKey
	if m.Optional {
		r.optional = append(r.optional, m.Path.String())
	}
	return nil
}

// maskFingerprint is a mask's part of the rule's fingerprint, which is stored: it must not change for an existing mask.
func maskFingerprint(m mask.Mask) string {
	return fmt.Sprintf("mask %q %s %q %d", m.Path, m.Kind, m.Value, m.N) + m.Parameters()
}

// checkKeysStayDistinct fails if a mask could give two keys of a compacted topic the same result.
func (r *rule) checkKeysStayDistinct(topic string) error {
	if j := slices.IndexFunc(r.paths.Masks, func(m mask.Mask) bool { return m.Path.Root() == mask.RootKey && !m.Kind.KeepsDistinct() }); j >= 0 {
		return fmt.Errorf("topic %s is compacted, so its key can only be hashed, or get the mask email or form, but rules[%d] masks %s with %s",
			topic, r.index, r.paths.Masks[j].Path, r.paths.Masks[j].Kind)
	}
	return nil
}
