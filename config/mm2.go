package config

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/base/input"
	"lockstep/internal/base/mm2config"
	"lockstep/internal/base/properties"
)

// ImportMM2 converts the files of MirrorMaker 2 to the YAML that Load reads as it reads them with Source.MM2. The YAML has a comment on
// each of their keys, and no secrets; it does not need the secrets and certificates to be there. If a key is refused, the error is an
// *Errors, and the YAML is still returned unless a file cannot be read.
func ImportMM2(files, env []string) (yaml string, warnings []Fault, err error) {
	l := &loader{reader: newReader(), source: Source{File: files[0], MM2: true, MoreFiles: files[1:]}, lookup: lookupIn(env), importing: true}
	if l.read() {
		l.complete()
		for _, f := range l.faults {
			at := mm2config.Place{File: f.Place.File, Line: f.Place.Line}
			f.Place = Place{}
			l.imported.Notes = append(l.imported.Notes, mm2config.Note{Place: at, Verdict: mm2config.Refused, Text: f.String()})
		}
	}
	if l.imported != nil {
		yaml = l.imported.YAML()
	}
	if len(l.faults) > 0 {
		err = newErrors(l.faults)
	}
	return yaml, l.warnings, err
}

// readMM2 is readFile for the files of MirrorMaker 2. Each value has the place of the key that it comes from.
func (l *loader) readMM2(first []byte) (values layer, ok bool) {
	values = layer{}
	files, ok := l.mm2Files(first)
	if !ok {
		return values, false
	}
	l.imported = mm2config.Convert(files, l.lookup)
	for _, n := range l.imported.Notes {
		switch f := (Fault{Place: placeOf(n.Place), Key: n.Key, What: n.Text}); n.Verdict {
		case mm2config.Refused:
			l.report(f)
		case mm2config.Warning:
			l.warnings = append(l.warnings, f)
		}
	}
	slices.SortStableFunc(l.warnings, func(a, b Fault) int { return a.Place.compare(b.Place) })
	ok = len(l.faults) == 0 // what a refused key lacks is not reported again
	for _, c := range l.imported.Clusters {
		l.note(path{"clusters", c.Name}, placeOf(c.Place))
		l.addImported(values, path{"clusters", c.Name}, c.Settings, ok)
	}
	for i, link := range l.imported.Links {
		name := mm2config.Setting{Place: link.Place, Key: "name", Value: link.Name}
		l.addImported(values, path{"links", index(i)}, append([]mm2config.Setting{name}, link.Settings...), ok)
	}
	return values, ok
}

func placeOf(p mm2config.Place) Place { return Place{File: p.File, Line: p.Line} }

func (l *loader) mm2Files(first []byte) (files []mm2config.File, ok bool) {
	if len(l.source.MoreFiles) >= mm2config.MaxFiles {
		l.report(Fault{Place: Place{File: l.fileName()}, What: fmt.Sprintf("is one of more than the limit of %d files", mm2config.MaxFiles)})
		return nil, false
	}
	files, size := []mm2config.File{{Name: l.fileName(), Data: first}}, len(first)
	for _, name := range l.source.MoreFiles {
		data, err := input.ReadFile(name, input.MaxConfig)
		if size += len(data); err == nil && size > input.MaxConfig {
			err = fmt.Errorf("together with the files before it, %w", &input.TooLargeError{Limit: input.MaxConfig})
		}
		if err != nil {
			l.report(Fault{Place: Place{File: name}, What: "cannot be read: " + input.Cause(err).Error()})
			return nil, false
		}
		files = append(files, mm2config.File{Name: name, Data: data})
	}
	return files, true
}

// addImported adds the settings of a cluster or link. Unless they are usable it adds only their places, so that variables find them.
func (l *loader) addImported(values layer, section path, settings []mm2config.Setting, usable bool) {
	for _, s := range settings {
		at, place := section.add(strings.Split(s.Key, ".")...), placeOf(s.Place)
		switch {
		case !usable && s.Key != "name":
			l.note(at, place)
		case s.Secret != nil && !l.importing:
			l.note(at, place)
			l.inline = append(l.inline, inlineSecret{at, place, s.Secret})
		case l.schema.at(at).Type == TypeSecret:
			l.note(at, place)
			values[at.key()] = s.Value
		default:
			l.addSetting(values, section, properties.Setting{Key: s.Key, Value: s.Value, List: s.List}, place)
		}
	}
}

// inlineSecret is a secret that a file of MirrorMaker 2 holds itself, or reads by a config provider.
type inlineSecret struct {
	at    path
	place Place
	read  func() (string, error)
}

// readInlineSecrets adds the secrets that no variable has replaced, and the files to watch.
func (l *loader) readInlineSecrets() {
	if l.imported == nil {
		return
	}
	for _, s := range l.inline {
		if l.places[s.at.key()] != s.place {
			continue
		}
		text, err := s.read()
		if err == nil {
			err = l.given.Set(s.at.key(), secretNumber(len(l.secrets)))
			l.secrets = append(l.secrets, literalSecret(text))
		}
		if err != nil {
			l.fault(Fault{Place: s.place, What: err.Error()}, s.at)
		}
	}
	files := slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.source.MoreFiles, l.imported.Files()))))
	for _, name := range l.clusters {
		l.sources[name] = append(l.sources[name], files...)
	}
}
