//go:build linux

package vm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	// loadPause follows each round of requests, because the emulator has little time to spare.
	loadPause = 3 * time.Second
	// roundsPerConnection makes the client meet all pods, also those that come and go.
	roundsPerConnection = 4
	// attemptTimeout bounds each phase of a request. It is a few seconds on the guest's clock.
	attemptTimeout = time.Minute
)

// witness is a transport that records each failed attempt. The client's retries would hide them.
type witness struct {
	*http.Transport

	mu       sync.Mutex
	attempts int
	failures []string
}

func (w *witness) RoundTrip(r *http.Request) (*http.Response, error) {
	// The client gives up after seconds of real time, in which the guest's clock may hardly move.
	response, err := w.Transport.RoundTrip(r.WithContext(context.WithoutCancel(r.Context())))
	failure := err
	if err == nil && response.StatusCode >= http.StatusBadRequest {
		failure = fmt.Errorf("%s from %s", response.Status, response.Header.Get("X-Kgs-Node"))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.attempts++
	if failure != nil {
		w.failures = append(w.failures, fmt.Sprintf("%s %s %s: %v", time.Now().Format(time.TimeOnly), r.Method, r.URL.Path, failure))
	}
	return response, err
}

// newClient returns a client of the Service.
func (k *kube) newClient() (*client.Client, *witness) {
	k.t.Helper()
	output := func(script string) string {
		out, err := k.tryAsAdmin(script)
		check.NoError(k.t, err)
		return out
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(output("cat tls/ca.crt")))
	w := &witness{Transport: &http.Transport{
		DialContext:           (&net.Dialer{Timeout: attemptTimeout}).DialContext,
		TLSHandshakeTimeout:   attemptTimeout,
		ResponseHeaderTimeout: attemptTimeout,
		TLSClientConfig: &tls.Config{
			ServerName:       "kgs.kgs.svc",
			RootCAs:          roots,
			CurvePreferences: []tls.CurveID{tls.X25519}, // the cheapest for the emulator
		},
	}}

	api, err := client.New(client.Config{
		Addrs:      []string{"https://" + output("kubectl get service kgs -o 'jsonpath={.spec.clusterIP}'")},
		Token:      output("cat admin.token"),
		HTTPClient: &http.Client{Transport: w},
		Timeout:    patience,
	})
	check.NoError(k.t, err)
	k.t.Cleanup(w.CloseIdleConnections)
	return api, w
}

// planned calls action while a client uses the cluster. No request may fail, not even once.
func (k *kube) planned(action func()) {
	k.t.Helper()
	if failures := k.unplanned(action); len(failures) > 0 {
		k.t.Errorf("%d requests have failed, want none: %q", len(failures), failures[:min(10, len(failures))])
	}
}

// unplanned calls action while a client takes keys, and creates and visits links. It returns the failed requests.
func (k *kube) unplanned(action func()) (failures []string) {
	k.t.Helper()
	api, w := k.newClient()
	requests, cancel := context.WithCancel(k.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel() // if action fails

	done := make(chan struct{})
	load.Go(func() {
		for round := 1; ; round++ {
			k.useAndVisit(requests, api)
			if round%roundsPerConnection == 0 {
				w.CloseIdleConnections()
			}

			select {
			case <-time.After(loadPause):
			case <-done:
				return
			case <-requests.Done():
				return
			}
		}
	})

	action()
	close(done)
	load.Wait()

	w.mu.Lock()
	defer w.mu.Unlock()
	k.t.Logf("%d requests, %d failed", w.attempts, len(w.failures))
	return slices.Clone(w.failures)
}

// useAndVisit runs one round. The witness has seen its errors.
func (k *kube) useAndVisit(ctx context.Context, api *client.Client) {
	link, err := k.ledger.use(ctx, api)
	if err != nil {
		return
	}

	if target, err := api.Resolve(ctx, link.Key); err == nil && target != link.URL {
		k.t.Errorf("%s leads to %s, want %s", link.Key, target, link.URL)
	}
}
