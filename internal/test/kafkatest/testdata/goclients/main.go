// Command goclients runs group members of Kafka's Go libraries. The arguments and the output are those of LiveClients.java,
// after the library's module path.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type member struct {
	name            string
	brokers, topics []string
	configs         map[string]string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	consume := map[string]func(member, context.Context) error{
		"github.com/twmb/franz-go":      member.franzGo,
		"github.com/IBM/sarama":         member.sarama,
		"github.com/segmentio/kafka-go": member.kafkaGo,
	}[os.Args[1]]
	var members sync.WaitGroup
	for _, client := range os.Args[4:] {
		words := strings.Fields(client)
		m := member{name: words[0], brokers: strings.Split(os.Args[2], ","), topics: strings.Split(words[2], ","), configs: map[string]string{}}
		for _, pair := range words[3:] {
			key, value, _ := strings.Cut(pair, "=")
			m.configs[key] = value
		}
		members.Go(func() {
			if err := consume(m, ctx); err != nil {
				fmt.Println(">", m.name, "error", err)
			}
		})
	}
	members.Wait()
}

func (m member) report(topic string, value []byte) {
	if n, err := strconv.Atoi(string(value)); err == nil {
		fmt.Println(">", m.name, topic, n)
	} else {
		fmt.Printf("> %s other 0x%x\n", m.name, value)
	}
}

// backOff reports an error, if there is one, and pauses before the member tries again.
func (m member) backOff(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	fmt.Println(">", m.name, "failed", err)
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
}

func (m member) franzGo(ctx context.Context) error {
	options := []kgo.Opt{kgo.SeedBrokers(m.brokers...), kgo.ConsumerGroup(m.configs["group.id"]), kgo.ConsumeTopics(m.topics...)}
	if id, ok := m.configs["client.id"]; ok {
		options = append(options, kgo.ClientID(id))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { m.report(r.Topic, r.Value) })
		m.backOff(ctx, fetches.Err())
	}
	return client.CommitUncommittedOffsets(context.WithoutCancel(ctx))
}

func (m member) sarama(ctx context.Context) error {
	config := sarama.NewConfig()
	if id, ok := m.configs["client.id"]; ok {
		config.ClientID = id
	}
	group, err := sarama.NewConsumerGroup(m.brokers, m.configs["group.id"], config)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		m.backOff(ctx, group.Consume(ctx, m.topics, saramaHandler{m}))
	}
	return group.Close()
}

type saramaHandler struct{ member }

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			h.report(message.Topic, message.Value)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}

func (m member) kafkaGo(ctx context.Context) error {
	config := kafka.ReaderConfig{Brokers: m.brokers, GroupID: m.configs["group.id"], GroupTopics: m.topics}
	if id, ok := m.configs["client.id"]; ok {
		config.Dialer = &kafka.Dialer{ClientID: id, Timeout: kafka.DefaultDialer.Timeout}
	}
	if m.configs["isolation.level"] == "read_committed" {
		config.IsolationLevel = kafka.ReadCommitted
	}
	reader := kafka.NewReader(config)
	for ctx.Err() == nil {
		message, err := reader.FetchMessage(ctx)
		if err == nil {
			m.report(message.Topic, message.Value)
			err = reader.CommitMessages(context.WithoutCancel(ctx), message)
		}
		m.backOff(ctx, err)
	}
	return reader.Close()
}
