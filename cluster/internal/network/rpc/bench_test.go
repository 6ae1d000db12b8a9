package rpc

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
)

// BenchmarkRPC compares calls of this package with HTTP requests on connections that stay open.
func BenchmarkRPC(b *testing.B) {
	payload := make([]byte, 64)

	b.Run("rpc", func(b *testing.B) {
		p := newPair(b, muxtest.TCP{}, "127.0.0.1:0")
		callInParallel(b, func(ctx context.Context) error {
			_, err := p.client.Call(ctx, p.addr, mEcho, payload)
			return err
		})
	})

	b.Run("http", func(b *testing.B) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Write(body)
		}))
		defer server.Close()

		client := server.Client()
		client.Transport.(*http.Transport).MaxIdleConnsPerHost = 1000
		callInParallel(b, func(ctx context.Context) error {
			return post(ctx, client, server.URL, payload)
		})
	})
}

func callInParallel(b *testing.B, call func(context.Context) error) {
	b.SetParallelism(32) // times GOMAXPROCS: 64 callers on two cores
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()

		for pb.Next() {
			if err := call(ctx); err != nil {
				b.Error(err)
				return
			}
		}
	})
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
}

func post(ctx context.Context, client *http.Client, url string, payload []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(payload))
	if err != nil {
		return err
	}

	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	_, err = io.ReadAll(response.Body)
	return err
}
