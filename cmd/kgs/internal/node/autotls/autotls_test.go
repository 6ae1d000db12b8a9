package autotls

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

var errDNS = acme.Problem{Type: acme.ProblemTypeDNS, Detail: "NXDOMAIN", Resource: acme.Authorization{}}

func (n *node) served(name string) *tls.Certificate {
	n.t.Helper()
	c, err := n.certificate(n.t.Context(), &tls.ClientHelloInfo{ServerName: name})
	if err != nil {
		n.t.Fatal(err)
	}
	return c
}

func TestLifeOfACertificate(t *testing.T) {
	inWorld(t, func(w *world) {
		n1, off := w.start("n1", "ca"), w.start("n2", "")
		w.addDomain("go.example")
		w.addDomain("a.localhost")
		w.wantOrders(time.Second, "n1 s.example", "n1 go.example")
		off.wantState(fsm.DefaultDomain, client.CertificateValid, "")
		off.wantState("a.localhost", client.CertificateUnsupported, "")
		first := n1.served("S.example.")
		if first == nil || n1.served("") != first || n1.served("other.example") != nil {
			t.Fatal("wrong certificates are served")
		}

		w.must(&pb.Command{Op: &pb.Command_DeleteDomain{DeleteDomain: &pb.DeleteDomain{Name: "go.example"}}})
		w.wantOrders(time.Second)
		idle := w.machine.Applied()
		w.wantOrders(lifetime*2/3 - time.Minute)
		if n1.served("go.example") != nil || w.machine.Applied() != idle {
			t.Fatal("the deleted domain has a certificate, or an idle node writes")
		}

		w.set(func() { w.refusal = errDNS })
		w.wantOrders(2*time.Minute, "n1 s.example")
		off.wantState(fsm.DefaultDomain, client.CertificateRenewalFailed, causeDNS)
		w.wantOrders(lifetime/3, slices.Repeat([]string{"n1 s.example"}, 10)...) // ever more often
		off.wantState(fsm.DefaultDomain, client.CertificateExpired, causeDNS)

		w.set(func() { w.refusal = nil })
		if err := off.RetryCertificate(w.t.Context(), "s.example"); err != nil {
			t.Fatal(err)
		}
		w.wantOrders(time.Second, "n1 s.example")
		if n1.served("s.example").Leaf.Equal(first.Leaf) {
			t.Error("the old certificate is still served")
		}
	})
}

func TestTheLockPassesOnAndFences(t *testing.T) {
	inWorld(t, func(w *world) {
		hang := make(chan struct{})
		w.hang = hang
		resume := sync.OnceFunc(func() { close(hang) })
		defer resume() // or a failed test cannot stop n1
		n1, n2 := w.start("n1", "ca"), w.start("n2", "ca")
		w.wantOrders(3*leaseTimeout, "n1 s.example") // n1 renews its lease
		n1.cut.Store(true)
		w.wantOrders(leaseTimeout+time.Second, "n2 s.example")
		stored := n2.served("s.example")
		n1.cut.Store(false)
		resume()
		w.wantOrders(time.Minute)
		if n2.served("s.example") != stored {
			t.Error("the former holder has replaced the certificate")
		}
	})
}

func TestTheDirectoryOfMostNodesCounts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("n1", "staging")
		n2 := w.start("n2", "staging")
		n3 := w.start("n3", "real")
		w.wantOrders(time.Minute, "n1 s.example")
		n2.stop()
		n3.stop()
		n2 = w.start("n2", "real")
		w.wantOrders(time.Minute, "n2 s.example")

		w.must(&pb.Command{Op: &pb.Command_RemoveNode{RemoveNode: &pb.RemoveNode{Id: "n3", Barred: true}}})
		n2.stop()
		w.start("n2", "")
		w.wantOrders(time.Minute, "n1 s.example")
		if clients := w.machine.Certificates().Clients; clients["n1"] == nil ||
			clients["n2"] != nil ||
			clients["n3"] != nil {
			t.Errorf(`settings: got %v; want clients["n1"] set, clients["n2"] = nil and clients["n3"] = nil`,
				clients)
		}
	})
}

func TestANodeWithoutACMEReportsNoCertificate(t *testing.T) {
	inWorld(t, func(w *world) {
		if c := w.start("n1", "").Certificate(fsm.DefaultDomain); c != nil {
			t.Errorf("got %+v, want nil", c)
		}
	})
}

func TestAWrongClockCausesNoFloodOfOrders(t *testing.T) {
	inWorld(t, func(w *world) {
		w.skew = 365 * 24 * time.Hour
		n1 := w.start("n1", "ca")
		w.wantOrders(4*time.Minute, "n1 s.example")
		n1.wantState(fsm.DefaultDomain, client.CertificateRenewalFailed, causeClock)
		w.set(func() { w.skew = 0 })
		w.wantOrders(clockMemory, "n1 s.example")
		n1.wantState(fsm.DefaultDomain, client.CertificateValid, "")
	})
}

func TestTheCACanAskForAnEarlyRenewal(t *testing.T) {
	inWorld(t, func(w *world) {
		n1 := w.start("n1", "ca")
		askNow := func() {
			l, err := n1.acquire(w.t.Context(), w.machine.Certificates().Lock.Revision)
			if err != nil {
				t.Fatal(err)
			}
			defer l.release()
			row := proto.CloneOf(w.machine.Certificates().Certificates["s.example"])
			row.CheckAt = 1
			put(l, row)
		}
		askNow()
		w.wantOrders(time.Minute, "n1 s.example")
		w.set(func() {
			w.advice.SuggestedWindow.Start, w.advice.SuggestedWindow.End = time.Now().Add(-time.Hour), time.Now()
		})
		askNow()
		w.wantOrders(time.Minute, "n1 s.example")
	})
}

func limited(retryAfter string) error {
	return refusedError{acme.Problem{Type: acme.ProblemTypeRateLimited}, http.Header{"Retry-After": {retryAfter}}}
}

func TestARateLimitDelaysOnlyItsName(t *testing.T) {
	inWorld(t, func(w *world) {
		w.refusal = limited("90")
		w.start("n1", "ca")
		w.set(func() { w.refusal = nil })
		w.addDomain("a.example")
		w.addDomain("b.example")
		w.wantOrders(time.Second, "n1 s.example", "n1 a.example", "n1 b.example")
		w.wantOrders(88 * time.Second)
		w.wantOrders(2*time.Second, "n1 s.example")
	})
}

func TestAFormerHostKeepsItsCertificate(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("n1", "ca").stop()
		w.start("n2", "ca").stop()
		w.host, w.refusal = "typo.example", errDNS
		w.start("n1", "ca").stop()
		w.host, w.refusal = "t.example", nil
		n1 := w.start("n1", "ca")
		if err := n1.DeleteFormerHost(w.t.Context(), "s.example"); !errors.Is(err, fsm.ErrDomainInUse) {
			t.Errorf("while n2 has the host: got %v, want ErrDomainInUse", err)
		}
		w.start("n2", "ca").stop()
		w.wantOrders(time.Second, "n1 s.example", "n1 typo.example", "n1 t.example")
		w.wantOrders(lifetime, "n1 t.example", "n1 s.example")
		if former := n1.FormerHosts(); len(former) != 1 ||
			former[0].State != client.CertificateValid ||
			n1.served("s.example") == nil {
			t.Errorf("got the former hosts %+v, want one that is served with a valid certificate",
				former)
		}
		err := n1.DeleteFormerHost(w.t.Context(), "s.example")
		w.wantOrders(time.Second)
		if err != nil || n1.FormerHosts() != nil || n1.served("s.example") != nil {
			t.Errorf("got %v and the former hosts %v, want no error and the deleted host no longer served",
				err, n1.FormerHosts())
		}
	})
}

func TestAValidCertificateReplacesAnExpiredOne(t *testing.T) {
	inWorld(t, func(w *world) {
		n1 := w.start("n1", "ca")
		n1.stop()
		issued := n1.served("s.example")
		leaf := *issued.Leaf
		own := &tls.Certificate{Leaf: &leaf}
		n1.cfg.Fallback = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own, nil }
		other := &tls.Config{GetCertificate: n1.cfg.Fallback}
		n1.Supplement(other)
		expect := func(onHTTPS, onOther *tls.Certificate) {
			t.Helper()
			if c, _ := other.GetCertificate(&tls.ClientHelloInfo{ServerName: "s.example"}); c != onOther || n1.served("s.example") != onHTTPS {
				t.Error("a port serves the wrong certificate")
			}
			if c, _ := other.GetCertificate(&tls.ClientHelloInfo{}); c != onOther || n1.served("") != onOther {
				t.Error("a client that sends no name gets the wrong certificate")
			}
		}
		expect(issued, own)
		leaf.NotAfter = time.Now().Add(-time.Second)
		expect(issued, issued)
		leaf.NotAfter = time.Now().Add(3 * lifetime)
		time.Sleep(2 * lifetime)
		expect(own, own)
		own = nil
		expect(issued, issued)
	})
}

func TestWaitsAroundTheExpiry(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		err        error
		left, wait time.Duration
	}{
		{errDNS, 2 * time.Minute, time.Minute},
		{errDNS, time.Second, lastWait},
		{errDNS, -time.Second, 5 * time.Minute},
		{errDNS, -time.Hour, time.Hour},
		{errors.New("unreachable"), time.Hour, 30 * time.Minute},
		{limited("soon"), time.Hour, 30 * time.Minute},
		{limited("60"), time.Hour, 30 * time.Minute},
		{limited("Tue, 01 Jan 2030 02:00:00 GMT"), time.Hour, 2 * time.Hour},
		{limited("999999999"), time.Hour, longestWait},
	} {
		f := newFailure(c.err, &pb.Certificate{ExpiresAt: now.Add(c.left).UnixMilli(), Failure: &pb.CertificateFailure{Count: 9}}, now)
		if got := timeOf(f.RetryAt).Sub(now); got != c.wait {
			t.Errorf("%v with %s left: %s, want %s", c.err, c.left, got, c.wait)
		}
	}
}

func TestFailures(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		err      error
		previous *pb.CertificateFailure
		cause    string
		wait     time.Duration
	}{
		{fmt.Errorf("solving: %w", errDNS), nil, causeDNS, 5 * time.Minute},
		{errDNS, &pb.CertificateFailure{Count: 500}, causeDNS, 24 * time.Hour},
		{errDNS, &pb.CertificateFailure{Count: 500, Cause: causeUnreachable}, causeDNS, 5 * time.Minute},
		{errors.New(strings.Repeat("\xff\n", 9999)), nil, causeUnreachable, 15 * time.Second},
		{acme.Problem{Type: acme.ProblemTypeUnauthorized}, nil, causeRefused, 5 * time.Minute},
		{acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "too many, retry after 2030-01-03 00:00:00 UTC: see"}, nil, causeRateLimited, 48 * time.Hour},
	} {
		f := newFailure(c.err, &pb.Certificate{Failure: c.previous}, now)
		if data, err := proto.Marshal(f); err != nil ||
			len(data) > 1000 ||
			f.Cause != c.cause ||
			f.RetryAt != now.Add(c.wait).UnixMilli() {
			t.Errorf("%.80v: got %v, %v; want at most 1000 bytes, the cause %v and a retry after %v",
				c.err, f, err, c.cause, c.wait)
		}
	}
}

func TestNamesWithoutCertificates(t *testing.T) {
	for name, never := range map[string][2]bool{ // with Let's Encrypt, and with another CA
		"s.example.com": {}, "s.internal": {true}, "intranet": {true}, "192.0.2.1": {true, true}, "::1": {true, true}, "localhost": {true, true},
	} {
		if got := [2]bool{whyNever(name, LetsEncrypt) != "", whyNever(name, "https://ca.internal/") != ""}; got != never {
			t.Errorf("%s: got %v, want %v", name, got, never)
		}
	}
}

// laggard learns of a challenge only when it catches up.
type laggard struct {
	Node
	challenge acme.Challenge
}

func (l laggard) Certificates(_ context.Context, level cluster.Level) (*fsm.CertificateSet, error) {
	if level == cluster.Local {
		return &fsm.CertificateSet{}, nil
	}
	data, err := json.Marshal(l.challenge)
	return &fsm.CertificateSet{Files: map[string]*pb.CertificateFile{"acme/ca/challenge_tokens/new.example.json": {Data: data, Index: 1}}}, err
}

func TestPortsOfANodeThatLags(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addDomain("go.example")
		own := &tls.Certificate{}
		challenge := acme.Challenge{
			Type:             acme.ChallengeTypeTLSALPN01,
			Token:            "t",
			KeyAuthorization: "t.k",
			Identifier:       acme.Identifier{Type: "dns", Value: "new.example"},
		}
		m := New(laggard{challenge: challenge}, w.machine, Config{Host: "s.example", Fallback: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own, nil }})
		for request, want := range map[string]string{
			"GET http://New.example:80/.well-known/acme-challenge/t": "200 t.k",
			"GET http://new.example/.well-known/acme-challenge/x":    "404 404 page not found\n",
			"GET http://go.example/.well-known/acme-challenge/t":     "404 404 page not found\n",
			"GET http://go.example:8080//a%2Fb?c=d":                  "301 https://go.example//a%2Fb?c=d",
			"POST http://s.example/abc":                              "307 https://s.example/abc",
			"GET http://other.example/abc":                           "302 https://s.example/abc",
		} {
			method, target, _ := strings.Cut(request, " ")
			r := httptest.NewRecorder()
			m.ServeHTTP(r, httptest.NewRequest(method, target, nil))
			if got := fmt.Sprint(r.Code, " ", r.Header().Get("Location"), r.Body); got != want {
				t.Errorf("%s: %q, want %q", request, got, want)
			}
		}
		if c, err := m.certificate(w.t.Context(), &tls.ClientHelloInfo{ServerName: "new.example", SupportedProtos: []string{"acme-tls/1"}}); err != nil || c == own {
			t.Errorf("got %v, want no error and the challenge's certificate instead of the node's own",
				err)
		}
		for _, name := range []string{"", "new.example"} {
			if c, err := m.certificate(w.t.Context(), &tls.ClientHelloInfo{ServerName: name}); c != own {
				t.Errorf("%q does not get the node's own certificate: %v", name, err)
			}
		}
	})
}
