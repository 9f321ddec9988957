package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

const (
	soakWide       = soakPrefix + "wide-"
	wideTopics     = 20
	widePartitions = 100 // of each
	wideBatch      = 10  // records
	// widePause limits the traffic on a large machine, because the ledger keeps every record in memory.
	widePause = 100 * time.Millisecond
)

func wideTopic(i int) string { return fmt.Sprintf("%s%02d", soakWide, i%wideTopics) }

// withManyPartitions adds 2,000 partitions, which a producer writes as fast as the brokers respond.
func withManyPartitions(*testing.T) soakFeature {
	var began time.Time
	return soakFeature{
		brokers: func(o *kafkatest.Options) {
			o.HeapMB = 1024
			o.Properties["broker.session.timeout.ms"] = "9000" // Kafka's defaults: the brokers have little CPU
			o.Properties["replica.lag.time.max.ms"] = "30000"
			o.Properties["log.retention.check.interval.ms"] = "300000"
		},
		beforeStart: func(s *soak) {
			for i := range wideTopics {
				kafkatest.Topic(s.t, s.src, kafkatest.TopicOptions{Name: wideTopic(i), Partitions: widePartitions, Replicas: 3})
			}
			s.apps.writers = append(s.apps.writers, s.apps.writeWide)
			s.pollEvery = 2 * time.Second
			began = time.Now()
		},
		whileStarting: func(s *soak) { // the target's brokers need over a minute to create 6,000 logs
			for i := range wideTopics {
				kafkatest.AwaitLeaders(s.t, s.dst, wideTopic(i))
			}
		},
		beforeFailover: func(s *soak) {
			s.step(fmt.Sprintf("the applications sent %d records in %s", s.ledger.Len(), time.Since(began).Round(time.Second)))
		},
	}
}

// writeWide sends a batch to each partition of one topic after another.
func (a *soakApps) writeWide(w *soakWorkers) {
	cl := a.client(w, kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.MaxBufferedRecords(wideTopics*widePartitions*wideBatch))
	defer cl.Close()
	r := rand.New(rand.NewPCG(a.s.seed, 7))
	for i := 0; w.finishing.Err() == nil; i++ {
		began := time.Now()
		a.send(cl, a.records(r, wideTopic(i), widePartitions, widePartitions*wideBatch))
		ctx, cancel := context.WithTimeout(w.finishing, 2*time.Second)
		_ = cl.Flush(ctx) // a partition without a leader must not hold up the others
		cancel()
		rest(w.finishing, widePause-time.Since(began))
	}
	_ = cl.Flush(w.aborting) // what is left stays in doubt
}
