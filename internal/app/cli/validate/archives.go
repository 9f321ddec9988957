package validate

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
)

// archive checks an archive's key, store, topics and ACLs. It writes nothing.
func (v *validator) archive(ctx context.Context, a config.Archive, log *slog.Logger) {
	what := "archive " + a.Name
	w, err := archive.NewWriter(a, v.clusters[a.Source], log)
	if err != nil {
		v.add("configuration", resultFailed, err.Error(), "")
		return
	}
	w.Remember(v.cfg.Node.DataDir)
	src, reachable := v.metas[a.Source]
	if !reachable {
		v.add(what, resultFailed, "not checked: its source is unreachable", "")
		return
	}
	if err := w.Validate(ctx); err != nil {
		v.add(what+" store", resultFailed, err.Error(), "check the archive's url and key, and the store's credentials")
	} else {
		v.found = append(v.found, finding{What: what + " store", Result: resultOK, Detail: bucket.Describe(a.URL) + "; writing is tested when the service starts", main: true})
	}
	topics := v.archiveTopics(a, src)
	if left := w.Status().Unselected; len(left) > 0 {
		v.add(what+" topics", resultWarning, "no longer selected, although the source still has them: "+phrase.List(left), "correct topics.include, or name them in topics.exclude")
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	checked := topics
	if a.Transactions == config.TransactionsWhole {
		v.transactions(ctx, what+" transactions", a.Source, src)
		checked = append(slices.Clone(topics), cut.OffsetsTopic) // a grant for all topics may exclude it
	}
	f, _ := v.checkGrants(ctx, a.Source, what, "archive", grants.NeededByArchive(a, topics), checked)
	v.found = append(v.found, f)
}

// archiveTopics reports and returns the topics that an archive selects.
func (v *validator) archiveTopics(a config.Archive, src kafka.Meta) (selected []string) {
	l, all, partitions := a.Selection(), command.SortedKeys(src.Topics), 0
	for _, name := range all {
		if ok, _ := l.Selects(name); ok {
			selected, partitions = append(selected, name), partitions+len(src.Topics[name].Parts)
		}
	}
	f := finding{What: "archive " + a.Name + " topics", Result: resultOK, main: true,
		Detail: fmt.Sprintf("selected: %s with %s", phrase.GroupedCount(len(selected), "topic"), phrase.GroupedCount(partitions, "partition"))}
	if len(selected) == 0 {
		f.Result, f.Remedy = resultWarning, noTopicsRemedy+a.Source
	}
	v.found = append(v.found, f)
	v.patterns(f.What, l, all)
	return selected
}
