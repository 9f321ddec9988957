package orders

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
)

// errNoPartition says that a topic has fewer partitions than a lane needs.
var errNoPartition = errors.New("the topic has no such partition")

// SrcPart is the lane's source partition.
func (p *Snapshot) SrcPart() kafka.Part {
	return kafka.Part{Topic: p.Lane.Topic, ID: p.Now.Src, Partition: p.Lane.Partition}
}

// DstPart is the lane's target partition.
func (p *Snapshot) DstPart() kafka.Part {
	return kafka.Part{Topic: p.Now.DstTopic, ID: p.dstID, Partition: p.Lane.Partition}
}

// Cluster is the part of [kafka.Cluster] that a plan needs.
type Cluster interface {
	logread.Cluster
	Metadata(ctx context.Context, topics ...string) (kafka.Meta, error)
	DeleteRecords(ctx context.Context, before map[kafka.Part]int64) map[kafka.Part]kafka.Offset
}

// Describe adds both clusters' current metadata and log bounds to the snapshots. It changes nothing on the clusters.
func Describe(ctx context.Context, src, dst Cluster, kind model.OrderKind, ps []Snapshot) error {
	topics, mirrors := make(map[string]bool), make(map[string]bool)
	for _, p := range ps {
		topics[p.Lane.Topic] = true
		mirrors[p.Now.DstTopic] = true
	}
	srcMeta, err := src.Metadata(ctx, slices.Collect(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	dstMeta, err := dst.Metadata(ctx, slices.Collect(maps.Keys(mirrors))...)
	if err != nil {
		return err
	}
	for i := range ps {
		p := &ps[i]
		mirror := dstMeta.Topics[p.Now.DstTopic]
		p.dstID = mirror.ID
		p.dstParts = len(mirror.Parts)
		p.Dst.Err = mirror.Err
		p.dstGone = errors.Is(mirror.Err, kerr.UnknownTopicOrPartition)
		if t := srcMeta.Topics[p.Lane.Topic]; t.Err == nil && int(p.Lane.Partition) >= len(t.Parts) {
			p.Src.Err = errNoPartition
		}
		if p.Dst.Err == nil && p.dstPartMissing() {
			p.Dst.Err = errNoPartition
		}
	}
	listLogs(ctx, src, dst, kind, ps)
	return nil
}

// listLogs adds the bounds of both logs, and whether the target's records may be deleted.
func listLogs(ctx context.Context, source, target Cluster, kind model.OrderKind, ps []Snapshot) {
	var src, dst []kafka.Part
	for i := range ps {
		if ps[i].Src.Err == nil {
			src = append(src, ps[i].SrcPart())
		}
		if ps[i].Dst.Err == nil {
			dst = append(dst, ps[i].DstPart())
		}
	}
	srcBounds := logread.ListBounds(ctx, source, src)
	dstBounds := logread.ListBounds(ctx, target, dst)
	probe := make(map[kafka.Part]int64)
	for i := range ps {
		p := &ps[i]
		if p.Src.Err == nil {
			p.Src = srcBounds[p.SrcPart()]
		}
		if p.Dst.Err == nil {
			p.Dst = dstBounds[p.DstPart()]
		}
		if (kind == model.OrderRebuild || kind == model.OrderRefresh) && p.Dst.Err == nil && p.Dst.End > p.Dst.Start {
			probe[p.DstPart()] = p.Dst.Start // deleting up to the log start offset removes nothing, but fails if deletion is not allowed
		}
	}
	if len(probe) == 0 {
		return
	}
	allowed := target.DeleteRecords(ctx, probe)
	for i := range ps {
		ps[i].deleteErr = allowed[ps[i].DstPart()].Err
	}
}
