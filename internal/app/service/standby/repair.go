package standby

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/replicas"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// Repair gives a link's mirrors and its state topic the replicas that they lack, and then raises min.insync.replicas. It writes
// nothing to the state topic, so a service may run meanwhile.
type Repair struct {
	Offline *Offline
	Link    string
	Topics  []string // on the source; empty for all, and for the state topic
	// Progress receives the number of partitions that still wait for a new replica.
	Progress func(partitions int)

	dst       *kafka.Cluster
	additions map[string]replicas.Addition
	names     []string // the target topic of each step
	steps     []model.OrderStep
}

// repairNeeds says whether a target topic needs more replicas or a higher min.insync.replicas.
type repairNeeds struct {
	subject   string
	replicas  int  // the wanted replication factor; 0 if the topic has enough replicas
	minISRDue bool // min.insync.replicas is to be raised, perhaps only when more replicas are in sync
	// minISR is the change that raises it, if that can be done now. It may remove the topic's value, so that the default applies.
	minISR *configs.Setting
}

// Plan returns a step for each topic that needs one.
func (r *Repair) Plan(ctx context.Context) ([]model.OrderStep, error) {
	found, err := r.inspect(ctx)
	if err != nil {
		return nil, err
	}
	want := make(map[string]int, len(found))
	for name, w := range found {
		want[name] = w.replicas
	}
	r.additions, err = replicas.Plan(ctx, r.dst, want)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		w := found[name]
		step := model.OrderStep{Subject: w.subject, State: "too few replicas"}
		switch a, adds := r.additions[name]; {
		case adds && len(a.Assign) > 0:
			step.Does = fmt.Sprintf("raises the replicas of %s to %d, using %s (id %s); then min.insync.replicas, if it is too low",
				phrase.Count(len(a.Assign), "partition"), w.replicas, phrase.Count(len(a.Brokers), "broker"), phrase.ListUpTo(10, a.Brokers))
		case adds:
			step.State, step.Does = "being reassigned", "waits for the new replicas; then raises min.insync.replicas, if it is too low"
		case w.minISR != nil:
			step.State, step.Does = "min ISR too low", "raises min.insync.replicas to "+*cmp.Or(w.minISR.Value, new("the brokers' default"))
		default:
			continue
		}
		r.names = append(r.names, name)
		r.steps = append(r.steps, step)
	}
	return slices.Clone(r.steps), nil
}

// Do executes the steps that Plan returned. If a step is neither done nor failed, the brokers are still reassigning its partitions.
func (r *Repair) Do(ctx context.Context) ([]model.OrderStep, error) {
	var started []string
	for i, name := range r.names {
		if err := r.additions[name].Start(ctx, r.dst); err != nil {
			r.steps[i].Error = err.Error()
		} else {
			started = append(started, name)
		}
	}
	unfinished := replicas.Await(ctx, r.dst, started, r.Progress)
	started = slices.DeleteFunc(started, func(name string) bool { return slices.Contains(unfinished, name) })
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout) // complete the reassigned topics even after a timeout
	defer cancel()
	errs := r.raiseMinISR(ctx, started)
	for i, name := range r.names {
		if err := errs[name]; err != nil {
			r.steps[i].Error = "raise min.insync.replicas: " + err.Error()
		} else if slices.Contains(started, name) {
			r.steps[i].Done = true
		}
	}
	return r.steps, nil
}

// metadataLag is how long brokers get to show a reassignment that the controller has finished.
const metadataLag = 5 * time.Second

// raiseMinISR raises min.insync.replicas where it is too low, waiting up to metadataLag for new replicas to show as in sync.
// It returns the errors by topic.
func (r *Repair) raiseMinISR(ctx context.Context, topics []string) map[string]error {
	errs := make(map[string]error)
	for deadline := time.Now().Add(metadataLag); len(topics) > 0; {
		found, err := r.inspect(ctx)
		var settings []configs.Setting
		var retry []string
		for _, name := range topics {
			switch w := found[name]; {
			case err != nil:
				errs[name] = err
			case w.minISR != nil:
				settings = append(settings, *w.minISR)
			case (w.minISRDue || w.replicas > 0) && time.Now().Before(deadline):
				retry = append(retry, name)
			case w.minISRDue:
				errs[name] = fmt.Errorf("topic %s has too few in-sync replicas, and would reject writes", name)
			}
		}
		for i, err := range configs.Write(ctx, r.dst, settings) {
			errs[settings[i].Topic] = err
			if drift.Denied(err) {
				errs[settings[i].Topic] = fmt.Errorf("%w; %s", err, drift.Grant("AlterConfigs", "--topic "+settings[i].Topic))
			}
		}
		topics = retry
		if len(retry) > 0 {
			pause.For(ctx, time.Second)
		}
	}
	return errs
}

// inspect compares the topics as `topics diff` does, and returns all of them by their names on the target.
func (r *Repair) inspect(ctx context.Context) (map[string]repairNeeds, error) {
	syncer, keeper, err := r.Offline.inspectTopics(ctx, r.Link)
	if err != nil {
		return nil, err
	}
	scope, _ := syncer.Scope()
	if err := apiview.CheckTopics(r.Link, scope, r.Topics); err != nil {
		return nil, err
	}
	r.dst, err = r.Offline.clusters.Target(scope.Link)
	if err != nil {
		return nil, err
	}
	order := drift.Order{Topics: r.Topics, Kinds: []drift.Kind{drift.Partitions, drift.Config}, DryRun: true}
	report, err := keeper.Order(ctx, order)
	if err != nil {
		return nil, err
	}
	found := make(map[string]repairNeeds)
	for _, t := range scope.Topics {
		if order.Covers(t.Src) {
			found[t.Dst] = repairNeeds{subject: r.Link + ":" + t.Src}
		}
	}
	if len(r.Topics) == 0 {
		found[statelog.Topic(r.Link)], err = r.inspectStateTopic(ctx, scope.Link)
		if err != nil {
			return nil, err
		}
	}
	addNeeds(found, report.Items(), scope.Link.Configs.Sync)
	return found, nil
}

// addNeeds updates the topics in found from their differences to the source. A repair never lowers min.insync.replicas.
func addNeeds(found map[string]repairNeeds, items []drift.Item, syncsConfigs bool) {
	for _, i := range items {
		w, ok := found[i.DstTopic]
		switch {
		case !ok:
			continue
		case i.Kind == drift.Replication && i.State == drift.Missing:
			w.replicas = intOrZero(i.Wanted)
		case i.Name == configs.KeyMinISR && i.State == drift.Pending && syncsConfigs && intOrZero(cmp.Or(i.Wanted, i.Source)) > intOrZero(i.Target):
			w.minISRDue = true
			if i.Does != "" {
				w.minISR = &configs.Setting{Topic: i.DstTopic, Key: i.Name, Value: i.Wanted}
			}
		}
		found[i.DstTopic] = w
	}
}

// inspectStateTopic compares the state topic's min.insync.replicas with the value that its replication factor and the link's
// topics call for.
func (r *Repair) inspectStateTopic(ctx context.Context, link config.Link) (repairNeeds, error) {
	src, err := r.Offline.clusters.Source(link)
	if err != nil {
		return repairNeeds{}, err
	}
	mirrors, err := topicsync.Durability(ctx, link, src)
	if err != nil {
		return repairNeeds{}, err
	}
	name := statelog.Topic(r.Link)
	meta, err := r.dst.Metadata(ctx, name)
	if err != nil {
		return repairNeeds{}, err
	}
	s := configs.Read(ctx, r.dst, []string{name}, []string{configs.KeyMinISR}, true)[name]
	if s.Err != nil && !kafka.Unsupported(s.Err) {
		return repairNeeds{}, fmt.Errorf("read the configs of topic %s: %w", name, s.Err)
	}
	assigned, inSync := meta.Topics[name].Replicas()
	return stateTopicNeeds(name, s.Effective, mirrors.StateMinISR(assigned), inSync), nil
}

// stateTopicNeeds decides whether to raise min.insync.replicas to want. That waits until as many replicas are in sync, or the topic
// would reject writes.
func stateTopicNeeds(name string, effective map[string]string, want, inSync int) repairNeeds {
	has, known := effective[configs.KeyMinISR]
	w := repairNeeds{subject: name, minISRDue: known && intOrZero(&has) < want}
	if w.minISRDue && inSync >= want {
		w.minISR = &configs.Setting{Topic: name, Key: configs.KeyMinISR, Value: new(strconv.Itoa(want))}
	}
	return w
}

// intOrZero parses an integer; nil and other text give 0.
func intOrZero(text *string) int {
	n, _ := strconv.Atoi(xslices.ValueOr(text, "0"))
	return n
}
