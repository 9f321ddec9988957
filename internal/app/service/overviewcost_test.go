package service_test

import (
	"fmt"
	"testing"
	"time"

	"lockstep/internal/app/service"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func BenchmarkOverview_TenThousandLanes(b *testing.B) {
	const topics, partitions = 100, 100
	src, dst := kafkatest.FakePair(b)
	for i := range topics {
		kafkatest.Topic(b, src, kafkatest.TopicOptions{Name: fmt.Sprintf("idle-%d", i), Partitions: partitions})
	}
	p := servicetest.StartBetween(b, src, dst, servicetest.LinkLine("dr", `"idle-.*"`))
	kafkatest.Eventually(b, 3*time.Minute, func() (bool, string) {
		l, err := p.Client.Link(b.Context(), "dr")
		return l.Lanes.ByState["copying"] == topics*partitions && l.SafeToFailOver.Answer == "yes", fmt.Sprint(l.Lanes, l.SafeToFailOver, err)
	})
	b.Run("overview", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			service.OverviewOfFirstLink(p.Service)
		}
	})
	b.Run("history", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			service.RecordTraffic(p.Service)
		}
	})
}
