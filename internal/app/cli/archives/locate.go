package archives

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
)

// reading gives cmd the argument ARCHIVE and the flag --key, and runs it with that archive.
func (a app) reading(cmd *cobra.Command, run func(cmd *cobra.Command, from *archive.Archive) error) *cobra.Command {
	keyFile := cmd.Flags().String("key", "", "`file` with the archive's key; none for encryption: none (default: that of the named archive)")
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		place, err := a.locate(cmd, args[0])
		if err != nil {
			return err
		}
		read, hint := func() (archive.Key, error) { return readKey(*keyFile) }, "check --key"
		if place.Name != "" && !cmd.Flags().Changed("key") {
			read = func() (archive.Key, error) { return configuredKey(place) }
			hint = fmt.Sprintf("check the key of archive %s in the configuration, or give another with --key", place.Name)
		}
		key, err := input.Await(cmd.Context(), read)
		if err != nil {
			return ui.Usage(err)
		}
		from, err := archive.Open(cmd.Context(), place.URL, key)
		if err != nil {
			return err
		}
		defer from.Close()
		err = run(cmd, from)
		switch {
		case errors.Is(err, archive.ErrEncrypted):
			hint = "give its key with --key"
		case errors.Is(err, archive.ErrNotEncrypted) && place.Name == "":
			hint = "leave out --key"
		case errors.Is(err, archive.ErrNotEncrypted):
			hint = `read it without a key, with --key ""`
		}
		if errors.Is(err, archive.ErrKey) {
			err = fmt.Errorf("%w; %s", err, hint)
		}
		return err
	}
	return cmd
}

// locate returns the archive of the configuration that an argument names, or else one that has only the argument as its URL.
func (a app) locate(cmd *cobra.Command, arg string) (config.Archive, error) {
	given := config.Archive{URL: arg}
	if arg == "" {
		return given, ui.Usage(errors.New("the URL is empty"))
	}
	if err := config.CheckStore(arg); err != nil {
		return given, ui.Usage(err)
	}
	if err := a.CheckPath("the location", input.StoreDirectory(arg)); err != nil {
		return given, err
	}
	if strings.Contains(arg, "/") {
		return given, nil
	}
	named, err := a.configured(cmd, arg)
	switch {
	case !input.Exists(arg):
		return named, err
	case named.Name == "":
		return given, nil
	case sameDirectory(bucket.Directory(named.URL), arg):
		// The directory often has its archive's name. It gets that archive's key, if there is a usable one.
		if _, err := configuredKey(named); err == nil && named.Key.IsSet() {
			return named, nil
		}
		return given, nil
	case archive.MayBeIn(cmd.Context(), arg):
		return given, twoMeanings(named, err)
	}
	return named, err
}

func sameDirectory(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// twoMeanings rejects the name of a configured archive that is also a directory with another archive. fault is that of its url, if any.
func twoMeanings(named config.Archive, fault error) error {
	const both = "%s has two meanings: for the archive in %s, write ./%[1]s; for that of the configuration, "
	here := bucket.Describe(named.Name)
	if fault != nil {
		return ui.Usage(fmt.Errorf(both+"give its URL and --key, since %[3]w", named.Name, here, fault))
	}
	return ui.Usage(fmt.Errorf(both+"write %[3]s and give its --key, or rename that directory", named.Name, here, phrase.ShellWord(cmp.Or(bucket.Directory(named.URL), named.URL))))
}

// configured returns the archive of a name. The rest of the configuration may have faults.
func (a app) configured(cmd *cobra.Command, name string) (found config.Archive, _ error) {
	cfg, faults := a.LoadPartly(cmd)
	var needed []string
	for i, c := range cfg.Archives {
		if c.Name == name {
			found = c
			needed = append(needed, fmt.Sprintf("archives[%d].name", i), fmt.Sprintf("archives[%d].url", i))
		}
	}
	const unknown = "%s is neither a directory nor an archive of the configuration"
	switch names := xslices.Map(cfg.Archives, func(c config.Archive) string { return c.Name }); {
	case found.Name != "":
		return found, onlyFaults(faults, func(key string) bool { return slices.Contains(needed, key) })
	case faults != nil && (len(names) == 0 || slices.Contains(names, "")):
		return found, fmt.Errorf(unknown+": %s", name, faults.Error()) // not wrapped: the exit code is that of a missing directory
	default:
		return found, fmt.Errorf(unknown+", which has %s", name, cmp.Or(phrase.ListUpTo(len(names), names), "none"))
	}
}

// onlyFaults reduces the faults of a configuration to those whose keys matter. Other errors stay.
func onlyFaults(err error, matters func(key string) bool) error {
	all, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return err
	}
	if faults := xslices.Filter(all.Faults, func(f config.Fault) bool { return matters(f.Key) }); len(faults) > 0 {
		return &config.Errors{Faults: faults}
	}
	return nil
}

// concernsCluster reports whether a fault of a key may change how a cluster is reached. That of a cluster which nothing uses
// may: it can be a misplaced section, such as tls.
func concernsCluster(cfg *config.Config, name, key string) bool {
	others := []string{"links[", "archives["}
	for _, l := range cfg.Links {
		others = append(others, "clusters."+l.Source+".", "clusters."+l.Target+".")
	}
	for _, c := range cfg.Archives {
		others = append(others, "clusters."+c.Source+".")
	}
	under := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	return under("clusters."+name+".") || !slices.ContainsFunc(others, under)
}

func configuredKey(c config.Archive) (key archive.Key, err error) {
	if !c.Key.IsSet() {
		return key, nil
	}
	text, err := c.Key.RevealBytes()
	if err == nil {
		key, err = archive.ParseKey(text)
	}
	if err != nil {
		return key, fmt.Errorf("the key of archive %s: %w; --key gives another file", c.Name, err)
	}
	return key, nil
}

func readKey(file string) (key archive.Key, err error) {
	if file == "" {
		return key, nil
	}
	if input.HasPrivateKey(file) {
		return key, errors.New("--key takes the name of a file, not the key itself")
	}
	name := strings.TrimPrefix(file, "file:")
	text, err := input.ReadFile(name, input.MaxSecret)
	if err == nil {
		key, err = archive.ParseKey(text)
	}
	if err != nil {
		return key, fmt.Errorf("--key %s: %w", file, input.Explain(name, input.Cause(err)))
	}
	return key, nil
}
