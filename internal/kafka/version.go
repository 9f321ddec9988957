package kafka

import "github.com/twmb/franz-go/pkg/kmsg"

// Versions from which requests name topics by id.
const (
	ProduceByID int16 = 13
	FetchByID   int16 = 13
)

// Pinned is a request that is sent in version Max or lower. Setting a request's Version does nothing: the client
// library overwrites it with the highest version that broker and MaxVersion allow.
//
// Wrapped like this a produce request keeps its own acks, which the library rewrites on the bare type.
type Pinned struct {
	kmsg.Request
	Max int16
}

// MaxVersion implements kmsg.Request.
func (p Pinned) MaxVersion() int16 { return min(p.Max, p.Request.MaxVersion()) }

// Timeout implements kmsg.TimeoutRequest: the library waits that much longer for the response, in milliseconds.
func (p Pinned) Timeout() int32 { return waitMillis(p.Request) }

// waitMillis returns how long a broker may delay its response to r.
func waitMillis(r kmsg.Request) int32 {
	switch r := r.(type) {
	case *kmsg.FetchRequest:
		return r.MaxWaitMillis
	case kmsg.TimeoutRequest:
		return r.Timeout()
	}
	return 0
}
