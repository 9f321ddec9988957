package probe

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

// encode builds a batch of n records with the timestamp at, without a producer id.
func (p *prober) encode(n int, at time.Time) []byte {
	rs := make([]batch.Record, n)
	for i := range rs {
		rs[i] = batch.Record{Offset: int64(i), Timestamp: at.UnixMilli(), Key: []byte("k" + strconv.Itoa(i)), Value: []byte("lockstep tries this cluster")}
	}
	built, err := p.codecs.Encode(rs, batch.CodecLZ4, 0)
	if err != nil || len(built) != 1 {
		panic(fmt.Sprintf("probe: encode %d records: %d batches, %v", n, len(built), err))
	}
	return built[0].Bytes
}

// stamped builds a batch of n records as a lane of term t sends it.
func (p *prober) stamped(t model.Term, seq int32, n int) []byte {
	b := p.encode(n, time.Now())
	batch.Stamp(b, t.PID, t.Epoch, seq)
	return b
}

// produce sends one batch and returns its offset.
func (p *prober) produce(ctx context.Context, b []byte) (int64, error) {
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Partition = 0
	rp.Records = b
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic = p.part.Topic
	rt.Partitions = append(rt.Partitions, rp)
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = int32(adminTimeout.Milliseconds())
	req.Topics = append(req.Topics, rt)
	resp, err := kafka.BrokerOf(ctx, p.dst.Produce(), p.leader).Request(ctx, kafka.Pinned{Request: req, Max: kafka.ProduceByID - 1})
	if err != nil {
		return -1, err
	}
	for _, t := range resp.(*kmsg.ProduceResponse).Topics {
		for i := range t.Partitions {
			return t.Partitions[i].BaseOffset, kafka.ProduceError(&t.Partitions[i])
		}
	}
	return -1, errors.New("the produce response names no partition")
}

// appendRecords produces n records in the current term. It fails unless the broker appends them at the expected end offset.
func (p *prober) appendRecords(ctx context.Context, n int) error {
	return p.appendBatch(ctx, p.stamped(p.term, p.nextSeq, n), n)
}

func (p *prober) appendBatch(ctx context.Context, b []byte, n int) error {
	at, err := p.produce(ctx, b)
	switch {
	case err != nil:
		return fmt.Errorf("epoch %d, sequence %d: %w", p.term.Epoch, p.nextSeq, err)
	case at != p.endOffset:
		return fmt.Errorf("epoch %d, sequence %d: it is at offset %d, expected %d", p.term.Epoch, p.nextSeq, at, p.endOffset)
	}
	p.nextSeq += int32(n)
	p.noteWritten(at, n)
	return nil
}

// noteWritten records that n records were appended at offset at.
func (p *prober) noteWritten(at int64, n int) {
	p.endOffset = at + int64(n)
	p.records += n
	p.lastRecordOffset = p.endOffset - 1
}

// expectRejected produces a batch of one record, and fails unless the broker rejects it with one of the errors in want.
func (p *prober) expectRejected(ctx context.Context, what string, b []byte, want ...*kerr.Error) error {
	at, err := p.produce(ctx, b)
	for _, w := range want {
		if errors.Is(err, w) {
			return nil
		}
	}
	if err == nil {
		p.noteWritten(at, 1)
		return fmt.Errorf("%s: accepted at offset %d, expected %s", what, at, want[0].Message)
	}
	return fmt.Errorf("%s: %w, expected %s", what, err, want[0].Message)
}

func (p *prober) checkProducerID(ctx context.Context) (string, error) {
	if err := p.nextTerm(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("producer id %d, epoch %d", p.term.PID, p.term.Epoch), nil
}

// nextTerm takes the next term, with the probe's transactional id if the target allows that.
func (p *prober) nextTerm(ctx context.Context) error {
	t, err := term.Next(ctx, p.dst, p.link(), p.term, "probe", term.Options{})
	if err != nil {
		return err
	}
	p.term, p.nextSeq = t, 0
	return nil
}

// link is the name under which the probe takes terms: its transactional id is the scratch topic's name.
func (p *prober) link() string { return "probe." + p.id }

// checkPassThrough produces a batch of three records, fetches it, and produces the fetched bytes with a new stamp. checkHeaders and
// checkDuplicate expect that batch to be the last in the log.
func (p *prober) checkPassThrough(ctx context.Context) (string, error) {
	if err := p.appendRecords(ctx, 3); err != nil {
		return "", err
	}
	_, raw, err := p.batchAt(ctx, p.endOffset-3)
	if err != nil {
		return "", err
	}
	b := append([]byte(nil), raw...)
	batch.Stamp(b, p.term.PID, p.term.Epoch, p.nextSeq)
	if err := p.appendBatch(ctx, b, 3); err != nil {
		return "", err
	}
	return fmt.Sprintf("lz4, %d bytes, at offset %d", len(b), p.endOffset-3), nil
}

// batchAt fetches the batch whose base offset is at.
func (p *prober) batchAt(ctx context.Context, at int64) (batch.Header, []byte, error) {
	got, err := p.dst.ReadAt(ctx, p.part, at, 1<<20, false)
	if err != nil {
		return batch.Header{}, nil, err
	}
	var splitErr error
	for h, b := range batch.SplitErr(got.RecordBatches, &splitErr) {
		if h.BaseOffset == at {
			return h, b, nil
		}
	}
	return batch.Header{}, nil, errors.Join(fmt.Errorf("no batch starts at offset %d", at), splitErr)
}

func (p *prober) checkHeaders(ctx context.Context) (string, error) {
	h, _, err := p.batchAt(ctx, p.endOffset-3)
	if err != nil {
		return "", err
	}
	if h.PID != p.term.PID || h.Epoch != p.term.Epoch || h.BaseSeq != p.nextSeq-3 || h.LastOffsetDelta != 2 {
		return "", fmt.Errorf("the log has producer id %d, epoch %d, sequence %d, last offset delta %d; sent %d, %d, %d, 2",
			h.PID, h.Epoch, h.BaseSeq, h.LastOffsetDelta, p.term.PID, p.term.Epoch, p.nextSeq-3)
	}
	return fmt.Sprintf("sequence %d of epoch %d at offset %d", h.BaseSeq, h.Epoch, h.BaseOffset), nil
}

// checkDuplicate repeats the last batch's sequences, as a retry does, and fails if the broker appends the records again.
func (p *prober) checkDuplicate(ctx context.Context) (string, error) {
	at, err := p.produce(ctx, p.stamped(p.term, p.nextSeq-3, 3))
	if errors.Is(err, kerr.DuplicateSequenceNumber) {
		return err.Error(), nil
	}
	if err != nil {
		return "", err
	}
	if at != p.endOffset-3 {
		p.noteWritten(at, 3)
		return "", fmt.Errorf("it is written a second time, at offset %d", at)
	}
	return fmt.Sprintf("acknowledged with its original offset %d", at), nil
}

func (p *prober) checkSequenceSkip(ctx context.Context) (string, error) {
	if err := p.expectRejected(ctx, "sequence skips by 5", p.stamped(p.term, p.nextSeq+5, 1), kerr.OutOfOrderSequenceNumber); err != nil {
		return "", err
	}
	end, err := p.logEnd(ctx)
	if err == nil && end != p.endOffset {
		err = fmt.Errorf("the batch was rejected, but the end offset moved from %d to %d", p.endOffset, end)
	}
	return kerr.OutOfOrderSequenceNumber.Message, err
}

// checkOldTimestamps checks that the broker accepts a record that is ten years old. It produces without a producer id, because
// a broker expires a producer whose newest record is old.
func (p *prober) checkOldTimestamps(ctx context.Context) (string, error) {
	at, err := p.produce(ctx, p.encode(1, time.Now().AddDate(-10, 0, 0)))
	if err != nil {
		return "", fmt.Errorf("%w: lanes with such records stop as timestamp_refused until message.timestamp.before.max.ms is raised", err)
	}
	p.noteWritten(at, 1)
	return "", nil
}

// checkUnknownProducer checks that a new producer id may start above sequence 0, as a lane does whose id the broker has expired.
func (p *prober) checkUnknownProducer(ctx context.Context) (string, error) {
	t, err := term.TakePlain(ctx, p.dst, model.Term{}, "probe")
	if err != nil {
		return "", err
	}
	at, err := p.produce(ctx, p.stamped(t, 1000, 1))
	if errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		return "", fmt.Errorf("sequence 1000: %w: a lane whose producer was forgotten resumes in a new term", err)
	}
	if err != nil {
		return "", err
	}
	p.noteWritten(at, 1)
	return "sequence 1000 is accepted as the first: one batch at a time is sent until the first response", nil
}

func (p *prober) checkDescribeProducers(ctx context.Context) (string, error) {
	resp := p.dst.DescribeProducers(ctx, []kafka.Part{p.part})[p.part]
	if resp.Err != nil {
		return "", resp.Err
	}
	state, ok := resp.Find(p.term.PID)
	if !ok {
		return "", fmt.Errorf("producer id %d is not listed", p.term.PID)
	}
	if state.Epoch != p.term.Epoch || state.LastSequence != p.nextSeq-1 {
		return "", fmt.Errorf("it shows epoch %d, sequence %d; written were %d, %d", state.Epoch, state.LastSequence, p.term.Epoch, p.nextSeq-1)
	}
	return fmt.Sprintf("sequence %d of epoch %d", state.LastSequence, state.Epoch), nil
}

// checkNextEpoch checks fencing without a marker: a new epoch must start at sequence 0, and its first batch fences the old epoch.
func (p *prober) checkNextEpoch(ctx context.Context) (string, error) {
	old, oldSeq := p.term, p.nextSeq
	if err := p.nextTerm(ctx); err != nil {
		return "", err
	}
	if p.term.PID != old.PID {
		return "", fmt.Errorf("the next term has producer id %d instead of %d", p.term.PID, old.PID)
	}
	if err := p.expectRejected(ctx, "next epoch at sequence 5", p.stamped(p.term, 5, 1), kerr.OutOfOrderSequenceNumber); err != nil {
		return "", err
	}
	if err := p.appendRecords(ctx, 2); err != nil {
		return "", err
	}
	return p.expectFenced(ctx, old, oldSeq)
}

// expectFenced fails unless the broker rejects a batch of the old term for its epoch.
func (p *prober) expectFenced(ctx context.Context, old model.Term, seq int32) (string, error) {
	err := p.expectRejected(ctx, fmt.Sprintf("old epoch %d", old.Epoch), p.stamped(old, seq, 1), kerr.InvalidProducerEpoch, kerr.ProducerFenced)
	return "the old epoch gets " + kerr.InvalidProducerEpoch.Message, err
}

func (p *prober) checkDeleteRecords(ctx context.Context) (string, error) {
	if err := p.dst.DeleteRecords(ctx, map[kafka.Part]int64{p.part: kafka.AtEnd})[p.part].Err; err != nil {
		return "", err
	}
	o := p.dst.ListOffsets(ctx, []kafka.Part{p.part}, kafka.AtStart, false)[p.part]
	if o.Err == nil && o.Offset != p.endOffset {
		o.Err = fmt.Errorf("the log starts at %d afterwards, expected %d", o.Offset, p.endOffset)
	}
	return fmt.Sprintf("the log starts at %d", o.Offset), o.Err
}

// checkProducerRetained checks that the broker still enforces sequences after all of the producer's records were deleted.
func (p *prober) checkProducerRetained(ctx context.Context) (string, error) {
	if err := p.expectRejected(ctx, "sequence skips by 5", p.stamped(p.term, p.nextSeq+5, 1), kerr.OutOfOrderSequenceNumber); err != nil {
		return "", err
	}
	return "", p.appendRecords(ctx, 1)
}
