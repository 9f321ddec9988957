package api

import (
	"context"

	"lockstep/internal/model"
)

// Backend provides everything that Handler serves. Its methods are called concurrently. An *Error that they return is sent
// unchanged, a context's error as "timeout", and any other as "internal".
type Backend interface {
	StatusReader
	LaneReader
	GroupReader
	TopicReader
	GapReader
	Translator
	Carer
	Readiness
}

// StatusReader lists the links, in the order of the configuration.
type StatusReader interface {
	Links(ctx context.Context) ([]Link, error)
}

// LaneReader lists the lanes of a link by topic and partition, or returns one of them. An unknown link or lane is a NotFound error.
type LaneReader interface {
	Lanes(ctx context.Context, link string) ([]Lane, error)
	Lane(ctx context.Context, link, topic string, partition int32) (LaneDetail, error)
}

// GroupReader lists the consumer groups of a link in order, including excluded ones. For one group it returns the committed
// offsets, or their history, oldest first. An unknown link or group is a NotFound error.
type GroupReader interface {
	Groups(ctx context.Context, link string) ([]Group, error)
	Group(ctx context.Context, link, group string) (GroupDetail, error)
	GroupHistory(ctx context.Context, link, group string) ([]GroupMoment, error)
}

// TopicReader lists the topics of a link's source in order, including skipped ones. Diff compares the named topics on source
// and target; without names it compares all, and also the items that belong to no single topic. An unknown link or topic is a
// NotFound error.
type TopicReader interface {
	Topics(ctx context.Context, link string) ([]Topic, error)
	Diff(ctx context.Context, link string, topics []string) (Diff, error)
}

// GapReader lists the recorded gaps of a link, oldest first.
type GapReader interface {
	Gaps(ctx context.Context, link string) ([]Gap, error)
}

// DifferenceReader is a Backend that lists the records that only one cluster of a link has. It reads both for a few seconds.
type DifferenceReader interface {
	Differences(ctx context.Context, link string) (Differences, error)
}

// Translator translates offsets of a link. It returns one result per requested offset, in the same order, and then one per
// committed offset of the requested groups, by group, topic and partition. An offset without a translation is OffsetUnknown,
// not an error; an unknown group is NotFound.
type Translator interface {
	Translate(ctx context.Context, link string, req TranslateRequest) ([]Offset, error)
}

// ConfigReader is a Backend that runs from a configuration, and reports which one is active.
type ConfigReader interface {
	Config(ctx context.Context) (ConfigStatus, error)
}

// ArchiveReader is a Backend that writes archives.
type ArchiveReader interface {
	Archives() []model.ArchiveStatus
}

// Carer executes an operator's command on a link. Order returns when every step is done, refused or failed, or when ctx is
// done; a step that is unfinished by then says so in its error. An error from Order itself means that nothing was done.
type Carer interface {
	Order(ctx context.Context, link string, o model.Order) ([]model.OrderStep, error)
}

// Readiness reports whether this instance is ready: nil, or an error that says what it waits for.
type Readiness interface {
	Ready(ctx context.Context) error
}

// Joiner is a Readiness that also says whether this node has joined its cluster: nil, or what it waits for.
type Joiner interface {
	Joined(ctx context.Context) error
}
