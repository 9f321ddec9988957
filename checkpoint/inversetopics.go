package checkpoint

import (
	"context"

	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// kindInverse is the first part of the keys inverse/<source topic>.
const kindInverse = "inverse"

// InverseTopics stores, in a link's state topic, which topics of its source are mirrors of which topics of its target. The
// opposite link's state topic says so too, but that is on this link's source, which may be unreachable at a failover.
type InverseTopics struct {
	log   statelog.Writer
	table *statelog.Table[string, inverseRecord] // by source topic
}

type inverseRecord struct {
	Original string `json:"dst_topic"`
	Link     string `json:"link"` // the opposite link, which writes the mirror
}

// NewInverseTopics returns the inverse topics of the view's link. It has to be called before the view runs.
func NewInverseTopics(view *offsetsync.View, log *statelog.Log) *InverseTopics {
	t := &InverseTopics{log: log, table: statelog.NewTable(statelog.Named(kindInverse), statelog.Strict[inverseRecord](offsetsync.DecodeJSON))}
	view.Handle(kindInverse, t.table.Read)
	return t
}

// ReadInverseTopics reads the state topic for a caller whose view is running already.
func ReadInverseTopics(ctx context.Context, log *statelog.Log) (*InverseTopics, error) {
	view := offsetsync.NewView(log)
	t := NewInverseTopics(view, log)
	return t, view.ReadOnce(ctx)
}

// Lane returns the inverse lane of a source partition, or false if its topic is not stored as a mirror. The lane has no offset
// map, so Plan uses the translations in the bases.
func (t *InverseTopics) Lane(k Key) (Lane, bool) {
	r, ok := t.table.Get(k.Topic)
	return inverseLane(r.Original, &Inverse{Link: r.Link}), ok
}

func inverseLane(original string, inverse *Inverse) Lane {
	return Lane{DstTopic: original, Inverse: inverse, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: -1}
}

// save stores the records that are new. The view shows them after its next Barrier.
func (t *InverseTopics) save(ctx context.Context, records map[string]inverseRecord) error {
	var changes []statelog.Change
	for topic, r := range records {
		if stored, _ := t.table.Get(topic); stored != r {
			changes = append(changes, t.table.Set(topic, r))
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, stateTimeout, errStateTimeout)
	defer cancel()
	return statelog.Store(ctx, t.log, "which topics are mirrors of the target's", changes...)
}
