package clienttest

import (
	"net/http"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// gateway drops X-Kgs-Node from responses.
type gateway struct{ http.ResponseWriter }

func (g gateway) Unwrap() http.ResponseWriter { return g.ResponseWriter }

func (g gateway) WriteHeader(status int) {
	if status/100 == 2 {
		g.Header().Del("X-Kgs-Node")
	}
	g.ResponseWriter.WriteHeader(status)
}

// Every method passes another service, and recognizes a node whose header a gateway has dropped.
func TestOnlyANodeCanReportSuccess(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		reached := make(chan struct{}, 1)
		service := func(*testing.T) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Write([]byte(`{"status":200,"code":"OK","message":"maintenance"}`))
			})
		}
		hidden := func(t *testing.T) http.Handler {
			node := healthy(t)
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				select {
				case reached <- struct{}{}:
				default:
				}
				node.ServeHTTP(gateway{w}, r)
			})
		}
		network := serve(t, false, nodes{{service}, {hidden}})
		for name := range methods {
			c, _ := network.client(t, client.Config{})
			err := try(t.Context(), name, c)
			if (name == "CreateToken" || name == "Transfer") && err != nil { // they are not retried
				err = try(t.Context(), name, c)
			}
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			select {
			case <-reached:
			default:
				t.Errorf("%s has believed the other service", name)
			}
		}
	})
}
