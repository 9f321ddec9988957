package schemas

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Backup is the content of a registry, as an archive stores it. It is also the changes between two of them, in whose maps null
// removes an entry. A nil Backup is none. Its entries are never changed in place.
type Backup struct {
	// Listed is when the last complete listing began.
	Listed time.Time `json:"listed"`
	// Versions are by id/version/subject.
	Versions map[string]*storedVersion `json:"versions,omitempty"`
	// Configs are those in effect, by subject or context; "" is the registry's. A subject without one has that of its context.
	Configs map[string]subjectConfig `json:"configs,omitempty"`
}

// storedVersion is a version in a Backup.
type storedVersion struct {
	version
	Deleted bool `json:"deleted,omitempty"` // softly
	// Removed says that the registry no longer lists it. It stays, since archived records may have its id.
	Removed bool `json:"removed,omitempty"`
}

func (v version) backupKey() string { return fmt.Sprintf("%d/%d/%s", v.ID, v.Version, v.Subject) }

func (b *Backup) clone() *Backup {
	out := &Backup{Versions: make(map[string]*storedVersion), Configs: make(map[string]subjectConfig)}
	if b != nil {
		out.Listed = b.Listed
		maps.Copy(out.Versions, b.Versions)
		maps.Copy(out.Configs, b.Configs)
	}
	return out
}

// Apply returns b with the changes, which may be nil. It reuses b's maps.
func (b *Backup) Apply(changes *Backup) *Backup {
	if changes == nil {
		return b
	}
	if b == nil || b.Versions == nil || b.Configs == nil {
		b = b.clone()
	}
	b.Listed = changes.Listed
	maps.Copy(b.Versions, changes.Versions)
	for subject, config := range changes.Configs {
		b.Configs[subject] = config
		if len(config) == 0 {
			delete(b.Configs, subject)
		}
	}
	return b
}

// WithMissing returns a copy of b with the versions and configs of later changes that it lacks.
func (b *Backup) WithMissing(later *Backup) *Backup {
	out, taken := b.clone(), make(map[versionKey]bool)
	for _, v := range out.Versions {
		if v != nil && !v.Removed {
			taken[v.versionKey] = true
		}
	}
	for key, v := range later.Versions {
		if v != nil && out.Versions[key] == nil {
			out.Versions[key] = &storedVersion{v.version, v.Deleted, v.Removed || taken[v.versionKey]}
		}
	}
	for subject, config := range later.Configs {
		if b == nil || out.Configs[subject] == nil && subject != contextOf(subject) && !taken[versionKey{subject, 1}] {
			out.Configs[subject] = config
		}
	}
	out.Listed = later.Listed
	return out
}

// Len returns the number of versions.
func (b *Backup) Len() int {
	if b == nil {
		return 0
	}
	return len(b.Versions)
}

// changesTo returns what turns b into a listing, or nil if b is at least as new.
func (b *Backup) changesTo(l *sweep) *Backup {
	if b == nil {
		b = &Backup{}
	} else if b.Listed.Equal(l.began) {
		return nil
	}
	out, listed, hidden := (&Backup{Listed: l.began}).clone(), make(map[string]bool), make(map[versionKey]bool)
	for _, v := range l.versions {
		if v.hidden() {
			hidden[v.versionKey] = true
			continue
		}
		key, now := v.backupKey(), &storedVersion{version: v, Deleted: v.deleted}
		if listed[key] = true; !now.equal(b.Versions[key]) {
			out.Versions[key] = now
		}
	}
	for key, v := range b.Versions {
		if v != nil && !listed[key] && !v.Removed && (!v.Deleted || !hidden[v.versionKey]) {
			out.Versions[key] = &storedVersion{v.version, true, !hidden[v.versionKey]}
		}
	}
	if l.configs == nil {
		return out
	}
	for subject := range b.Configs {
		if l.configs[subject] == nil {
			out.Configs[subject] = nil
		}
	}
	for subject, config := range l.configs {
		if len(config) > 0 && !reflect.DeepEqual(config, b.Configs[subject]) {
			out.Configs[subject] = config
		}
	}
	return out
}

// equal compares v with one that may have been stored and read again.
func (v *storedVersion) equal(o *storedVersion) bool {
	return o != nil && v.Deleted == o.Deleted && v.Removed == o.Removed && v.GUID == o.GUID && slices.Equal(v.Aliases, o.Aliases) &&
		v.Type == o.Type && v.Schema == o.Schema && slices.Equal(v.References, o.References) && sameJSON(v.Metadata, o.Metadata) && sameJSON(v.RuleSet, o.RuleSet)
}

func sameJSON(a, b json.RawMessage) bool {
	a, _ = json.Marshal(a) // both have been decoded
	b, _ = json.Marshal(b)
	return bytes.Equal(a, b)
}

// shown returns the versions as one registry can hold them, in order of subject and version. A removed one counts as soft-deleted,
// and gets a subject of its own if its number was used again. It is left out if its id was.
func (b *Backup) shown() (out []version) {
	keys, ids := make(map[versionKey]bool), make(map[contextID]version)
	for _, removed := range []bool{false, true} {
		for _, key := range slices.Sorted(maps.Keys(b.Versions)) {
			stored := b.Versions[key]
			if stored == nil || stored.Removed != removed || !stored.complete() {
				continue
			}
			v := stored.version
			v.deleted = stored.Deleted || removed
			owner, taken := ids[v.contextID()]
			if removed && taken && (keys[v.versionKey] || owner.Subject == v.Subject || owner.digest() != v.digest()) {
				continue
			}
			if keys[v.versionKey] {
				v.versionKey = versionKey{fmt.Sprintf("%slockstep.removed.%d", contextOf(v.Subject), v.ID), 1}
			}
			keys[v.versionKey], ids[v.contextID()], out = true, v, append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b version) int { return a.compare(b.versionKey) })
	return out
}
