package main

import (
	"encoding/binary"
	"sort"
	"sync"
	"time"
)

const commandBytes = 100
const commands = 1024

// Each client sends its next command as soon as it has the answer to the one before.
type load struct {
	Clients  int     `json:"clients"`
	SettleMs float64 `json:"settleMs"`
	WindowMs float64 `json:"windowMs"`
	// Only the keys bench gives these.
	Operation  string `json:"operation"`
	Keys       int    `json:"keys"`
	FillWrites int    `json:"fillWrites"`
	ValueBytes int    `json:"valueBytes"`
}

// What was answered within the window; Answered counts the time around it, too.
type result struct {
	PerSecond float64 `json:"perSecond"`
	P50Ms     float64 `json:"p50Ms"`
	P99Ms     float64 `json:"p99Ms"`
	MaxMs     float64 `json:"maxMs"`
	Answered  int     `json:"answered"`
}

type client struct {
	latencies []float64
	answered  int
	err       error
}

func (l load) run(send propose) (result, error) {
	start := time.Now().Add(milliseconds(l.SettleMs))
	end := start.Add(milliseconds(l.WindowMs))
	clients := make([]client, l.Clients)
	var running sync.WaitGroup
	for number := range clients {
		running.Add(1)
		go func(number int) {
			defer running.Done()
			clients[number].run(number, send, start, end)
		}(number)
	}
	running.Wait()
	return summarize(clients, end.Sub(start))
}

func (c *client) run(number int, send propose, start, end time.Time) {
	for sent := time.Now(); sent.Before(end); {
		if c.err = send(number, command(number+c.answered)); c.err != nil {
			return
		}
		c.answered++
		now := time.Now()
		if now.After(start) && now.Before(end) {
			c.latencies = append(c.latencies, now.Sub(sent).Seconds()*1000)
		}
		sent = now
	}
}

func command(number int) []byte {
	bytes := make([]byte, commandBytes)
	binary.BigEndian.PutUint32(bytes, uint32(number%commands))
	return bytes
}

func summarize(clients []client, window time.Duration) (result, error) {
	var all []float64
	answered := 0
	for _, each := range clients {
		if each.err != nil {
			return result{}, each.err
		}
		all = append(all, each.latencies...)
		answered += each.answered
	}
	sort.Float64s(all)
	at := func(share float64) float64 {
		if len(all) == 0 {
			return 0
		}
		return all[int(share*float64(len(all)-1))]
	}
	perSecond := float64(len(all)) / window.Seconds()
	return result{perSecond, at(0.5), at(0.99), at(1), answered}, nil
}

func milliseconds(ms float64) time.Duration {
	return time.Duration(ms * float64(time.Millisecond))
}
