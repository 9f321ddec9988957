package service

import (
	"maps"

	"lockstep/config"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
)

// ruleSets are the compiled rules of a configuration, by link. Mask keys are read once for them, so the lanes use the very keys
// that the nodes of a cluster agreed on.
type ruleSets map[string]*rules.Set

func openRules(cfg *config.Config) (ruleSets, error) {
	sets := make(ruleSets, len(cfg.Links))
	for _, l := range cfg.Links {
		set, err := schemas.OpenRules(cfg, l)
		if err != nil {
			return nil, err
		}
		sets[l.Name] = set
	}
	return sets, nil
}

// digest is cfg.Digest with the fingerprints of the mask keys.
func (s ruleSets) digest(cfg *config.Config) map[string]string {
	out := cfg.Digest()
	sets := maps.Clone(s)
	for _, l := range cfg.Invalid.Links {
		sets[l.Name], _ = rules.New(l, rules.Options{}) // without a usable key there is no fingerprint
	}
	for link, set := range sets {
		if key := set.KeyFingerprint(); key != "" {
			out["links["+link+"].mask_key"] = key
		}
	}
	return out
}

// rulesOf returns the active rules of a link.
func (s *links) rulesOf(link string) *rules.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rules[link]
}
