package model

// Bottleneck is the limit that a lane meets while it is behind.
type Bottleneck struct {
	Limit  Limit
	Detail string // what was measured; it is the same for all lanes that meet the limit at the same broker
	Remedy string // the setting to change, with a value where one is known
}

// Limit is a kind of bottleneck. The words are fixed: they appear in JSON and as metric labels.
type Limit string

// The limits.
const (
	LimitQuota         Limit = "quota"          // a broker throttles the client
	LimitLinkRate      Limit = "link_limit"     // the link's own limit of bytes per second
	LimitCPU           Limit = "cpu"            // the process uses the cores that it has
	LimitSocketBuffers Limit = "socket_buffers" // a connection carries one broker socket buffer per round trip
	LimitNetwork       Limit = "network"        // a connection is slower than the broker's socket buffers explain
	LimitBuffer        Limit = "buffer"         // limits.buffer_bytes is used up
	LimitTarget        Limit = "target"         // the lane has all the batches in flight that a broker allows
	LimitCut           Limit = "cut"            // the lane waits for a cut of whole transactions
	LimitSource        Limit = "source"         // the lane waits for fetch responses
)
