package assembly

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkXADDWhileSampled measures what the history costs: XADD on 100,000 streams, each with a group, in turns a second with a
// sample and one without. A real node takes one in a minute, so it pays a sixtieth.
func BenchmarkXADDWhileSampled(b *testing.B) {
	p := start(b, newDisk())
	const streams, batch, clients = 100_000, 1000, 4
	var added atomic.Int64
	send := func(conn net.Conn, in *bufio.Reader, text []byte, replies int) error {
		if _, err := conn.Write(text); err != nil {
			return err
		}
		for range replies { // two lines each: the length and the id, or OK for a group
			line, err := in.ReadSlice('\n')
			if err == nil && line[0] == '$' {
				_, err = in.ReadSlice('\n')
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	var all sync.WaitGroup
	var filled sync.WaitGroup
	filled.Add(clients)
	for c := range clients {
		conn, err := net.Dial("tcp", p.addr)
		if err != nil {
			b.Fatal(err)
		}
		defer conn.Close()
		all.Go(func() {
			in := bufio.NewReader(conn)
			var text []byte
			for i := c; i < streams; i += clients {
				text = fmt.Appendf(text, "XGROUP CREATE stream:%d g 0 MKSTREAM\r\n", i)
			}
			err := send(conn, in, text, streams/clients)
			filled.Done()
			for at := c; err == nil; {
				text = text[:0]
				for range batch {
					text = fmt.Appendf(text, "XADD stream:%d MAXLEN 10 * field value\r\n", at%streams)
					at += 7 * clients
				}
				err = send(conn, in, text, batch)
				if err == nil {
					added.Add(batch)
				}
			}
		})
	}
	filled.Wait()
	time.Sleep(3 * time.Second)
	var with, without, took []float64
	for b.Loop() {
		for _, samples := range []bool{true, false, false, true} { // so a drift hits both
			before, began := added.Load(), time.Now()
			if samples {
				p.recorder.Sample(began)
				took = append(took, time.Since(began).Seconds())
			}
			time.Sleep(time.Until(began.Add(time.Second)))
			rate := float64(added.Load()-before) / time.Since(began).Seconds()
			if samples {
				with = append(with, rate)
			} else {
				without = append(without, rate)
			}
		}
	}
	median := func(of []float64) float64 { slices.Sort(of); return of[len(of)/2] }
	b.ReportMetric(median(without), "XADD/s")
	b.ReportMetric(100*(1-median(with)/median(without)), "%-less-each-second")
	b.ReportMetric(1000*median(took), "ms/sample")
}
