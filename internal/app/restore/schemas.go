package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
)

// Schemas describes the import into the target's schema registry.
type Schemas struct {
	Registry string `json:"registry"`
	Versions int    `json:"versions"` // schema versions that the restore needs
	Missing  int    `json:"missing"`  // those that the registry lacks before the restore
}

// schemasTopic is where Confluent's registry, Karapace and Redpanda store their schemas by default.
const schemasTopic = "_schemas"

// readSchemas reads the archive's schemas and decides whether they are imported. If so, it removes schemasTopic from topics,
// unless that is the only one.
func (r *Restore) readSchemas(ctx context.Context, topics []string) (_ []string, err error) {
	var listed bool
	r.schemas, listed, err = r.o.Archive.Schemas(ctx, r.state)
	if err != nil {
		return nil, err
	}
	switch versions := phrase.GroupedCount(r.schemas.Len(), "schema version"); {
	case r.o.NoSchemas:
	case r.schemas.Len() == 0:
		if r.o.Target.SchemaRegistry != nil && r.schemas == nil {
			r.notef("the archive has no schemas at that time, so the registry of %s stays as it is", r.Plan.Target)
		}
	case r.o.Target.SchemaRegistry == nil:
		r.notef("the archive has %s, and %s has no registry; --schema-registry URL restores them", versions, r.Plan.Target)
	case slices.Contains(r.o.Topics, schemasTopic):
		r.notef("the archive's %s are not imported, since --topics names %s", versions, schemasTopic)
	default:
		r.Plan.Schemas = &Schemas{Registry: r.o.Target.SchemaRegistry.URL}
	}
	if r.o.rewrites() && r.Plan.Schemas == nil {
		return nil, refusedf("ids can be rewritten only if schemas are restored: that needs schemas in the archive, and a registry on %s", r.Plan.Target)
	}
	if i := slices.Index(topics, schemasTopic); i >= 0 && r.Plan.Schemas != nil && len(topics) > 1 {
		r.notef("the topic %s is not restored, since its schemas are imported", schemasTopic)
		topics = slices.Delete(topics, i, i+1)
	}
	for _, u := range r.state.Unread {
		switch {
		case u.Part != archive.PartSchemas || r.o.NoSchemas || r.o.Target.SchemaRegistry == nil:
		case u.Optional:
			r.notef("archived %s", u)
		case listed:
			r.notef("the source's registry was not read for this commit, so a later one supplies the schemas")
		default:
			r.lackf("not read for this commit: %s", u)
		}
	}
	return topics, nil
}

// serveSchemas serves the archived schemas as the source's registry, and sets the link's target cluster, with its registry
// only if schemas are imported.
func (r *Restore) serveSchemas() (err error) {
	source, target := r.cfg.Clusters[r.link().Source], r.o.Target
	if r.Plan.Schemas == nil {
		target.SchemaRegistry = nil
	}
	if r.schemas != nil || r.o.Rules != nil && slices.ContainsFunc(r.o.Rules.Rules, needsSchemas) {
		source.SchemaRegistry, r.stopSchemas, err = r.schemas.Serve()
	}
	r.cfg.Clusters[r.link().Source], r.cfg.Clusters[r.link().Target] = source, target
	return err
}

// withSyncer calls f with the schema sync of the restore's link.
func (r *Restore) withSyncer(journal *schemas.Journal, f func(*schemas.Syncer) model.SchemaStatus) (model.SchemaStatus, error) {
	src, err := kafka.Dial(r.cfg.Clusters[r.link().Source], kafka.Options{Logger: r.o.Log})
	if err != nil {
		return model.SchemaStatus{}, err
	}
	defer src.Close()
	syncer := schemas.NewSyncer(r.cfg, r.link(), journal).Sampling(src)
	defer syncer.Close()
	return f(syncer), nil
}

// checkSchemas compares the archive with the target's registry, and refuses conflicts.
func (r *Restore) checkSchemas(ctx context.Context) error {
	if r.Plan.Schemas == nil {
		return nil
	}
	status, err := r.withSyncer(nil, func(s *schemas.Syncer) model.SchemaStatus { return s.Preview(ctx, r.link(), nil) })
	if err != nil {
		return err
	}
	if status.Refused > 0 || status.Error != "" {
		return schemaError(schemas.Err(status))
	}
	r.Plan.Schemas.Versions, r.Plan.Schemas.Missing = status.Versions, status.Missing
	return nil
}

// keysToFlags replaces a link's configuration keys in a message by the flags of a restore.
var keysToFlags = strings.NewReplacer("schemas.rewrite_values", "--rewrite-values", "schemas.rewrite_keys", "--rewrite-keys")

// schemaError rewords an error of schema sync for a restore. A refusal stays a refusal.
func schemaError(err error) error {
	out := errors.New(keysToFlags.Replace(err.Error()) + "; --no-schemas restores only the records")
	if model.IsRefused(err) {
		return model.Refused(out)
	}
	return out
}

// reportSchemas adds the status of the link's schema sync to the result. With sync it syncs the schemas first, for a link that
// is not run again.
func (r *Restore) reportSchemas(ctx context.Context, offline *standby.Offline, sync bool, res *Result) error {
	if r.Plan.Schemas == nil {
		return nil
	}
	state, err := offline.Open(ctx, r.Plan.Link)
	if err != nil {
		return err
	}
	status := state.Schemas.Status()
	if sync {
		if status, err = r.withSyncer(state.Schemas, func(s *schemas.Syncer) model.SchemaStatus { return s.Sync(ctx, r.link(), nil) }); err != nil {
			return err
		}
	}
	res.SchemaVersions = status.Versions - status.Missing
	res.Warnings = append(res.Warnings, status.Warnings...)
	if err := schemas.Err(status); err != nil {
		res.Problems = append(res.Problems, keysToFlags.Replace(err.Error()))
	}
	return nil
}

// endImports ends the IMPORT mode in which a killed restore has left subjects. It must run before that restore's state topic
// is deleted.
func (r *Restore) endImports(ctx context.Context, link string) error {
	offline := r.openOffline(ctx, link)
	defer offline.Close()
	state, err := offline.Open(ctx, link)
	if err != nil || len(state.Schemas.Status().Importing) == 0 {
		return err
	}
	if r.o.Target.SchemaRegistry == nil {
		return refusedf("an interrupted restore may have left subjects in IMPORT mode: name the registry of %s with --schema-registry", r.Plan.Target)
	}
	if err := schemas.EndImports(ctx, r.o.Target, state.Schemas); err != nil {
		return fmt.Errorf("end the IMPORT mode that an interrupted restore has left: %w", err)
	}
	return nil
}

func needsSchemas(rule config.Rule) bool {
	return slices.ContainsFunc([]string{rule.Format, rule.KeyFormat}, func(f string) bool { return f == "avro" || f == "protobuf" }) ||
		slices.ContainsFunc(rule.Mask, func(m config.Mask) bool { return m.Tag != "" })
}
