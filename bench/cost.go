package main

import (
	"errors"
	"fmt"
	"time"
)

// cost is the CPU time of a copier and of the brokers over one interval. The brokers' includes the benchmark's own clients.
type cost struct {
	CPU       float64 `json:"cpu_seconds"`
	BrokerCPU float64 `json:"broker_cpu_seconds"` // of both clusters
	SourceCPU float64 `json:"source_cpu_seconds"`
	TargetCPU float64 `json:"target_cpu_seconds"`
}

func (c cost) plus(o cost) cost {
	return cost{c.CPU + o.CPU, c.BrokerCPU + o.BrokerCPU, c.SourceCPU + o.SourceCPU, c.TargetCPU + o.TargetCPU}
}

// per returns the cost of each of so many records.
func (c cost) per(records int64) recordCost {
	micros := func(seconds float64) float64 { return ratio(seconds*1e6, float64(records)) }
	return recordCost{micros(c.CPU), micros(c.BrokerCPU), micros(c.SourceCPU), micros(c.TargetCPU)}
}

// recordCost is CPU time per record, in microseconds.
type recordCost struct{ copier, brokers, source, target float64 }

func (c recordCost) String() string {
	return fmt.Sprintf("%6.2f µs CPU/record, %5.2f in the source, %5.2f in the target", c.copier, c.source, c.target)
}

// medianCost takes the median of each part over the rounds.
func medianCost[T interface{ perRecord() recordCost }](rounds []T) recordCost {
	return recordCost{
		copier:  medianOf(rounds, func(r T) float64 { return r.perRecord().copier }),
		brokers: medianOf(rounds, func(r T) float64 { return r.perRecord().brokers }),
		source:  medianOf(rounds, func(r T) float64 { return r.perRecord().source }),
		target:  medianOf(rounds, func(r T) float64 { return r.perRecord().target }),
	}
}

// brokerPIDs are the process ids of both clusters.
type brokerPIDs struct{ src, dst []int }

// sample is a copier's progress at one moment.
type sample struct {
	at                  time.Time
	records             int64
	cpu, srcCPU, dstCPU time.Duration
}

// sample returns the CPU times now.
func (c *child) sample(records int64) (sample, error) {
	now := time.Now()
	cpu, err := c.cpu()
	src, srcErr := totalCPU(c.brokers.src)
	dst, dstErr := totalCPU(c.brokers.dst)
	return sample{now, records, cpu, src, dst}, errors.Join(err, srcErr, dstErr)
}

func (s sample) since(from sample) cost {
	src, dst := (s.srcCPU - from.srcCPU).Seconds(), (s.dstCPU - from.dstCPU).Seconds()
	return cost{CPU: (s.cpu - from.cpu).Seconds(), BrokerCPU: src + dst, SourceCPU: src, TargetCPU: dst}
}

func totalCPU(pids []int) (sum time.Duration, err error) {
	for _, pid := range pids {
		used, err := processCPU(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
