package webhooks

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/retryafter"
)

const (
	timeout     = 15 * time.Second // of one request
	maxResponse = 64 << 10         // bytes that are read of a response's header, and of its body
	maxError    = 240              // characters
)

// newTransport returns a transport that connects only to the addresses that the guard g allows. The transport uses no
// proxy, because the guard would then check the proxy's address instead of the receiver's. It does not use HTTP/2
// either, because several webhooks would then share one connection.
func newTransport(g guard) *http.Transport {
	return &http.Transport{
		DialContext:            (&net.Dialer{Control: g.control, Timeout: timeout}).DialContext,
		TLSHandshakeTimeout:    timeout,
		IdleConnTimeout:        time.Minute,
		MaxIdleConns:           2 * fsm.MaxWebhooks,
		MaxIdleConnsPerHost:    fsm.MaxWebhooks,
		MaxResponseHeaderBytes: maxResponse,
		DisableCompression:     true,
	}
}

// outcome is the result of one request.
type outcome struct {
	status     int    // 0 without a response
	failure    string // "" if the receiver has accepted the request
	retryAfter time.Duration
}

// post sends events in one request. The outcome contains neither the response's body nor the
// URL, whose path may be a secret.
func (s *sender) post(ctx context.Context, h *pb.Webhook, id string, events ...*pb.WebhookEvent) outcome {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	body, err := s.encode(h, events)
	if err != nil {
		return failure(err)
	}

	r, err := http.NewRequestWithContext(ctx, http.MethodPost, h.Url, bytes.NewReader(body))
	if err != nil {
		return outcome{failure: "the URL is invalid"}
	}

	start := time.Now()
	for _, header := range h.Headers {
		r.Header.Set(header.Name, header.Value)
	}

	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", s.userAgent)
	r.Header["Idempotency-Key"] = nil // not sent; lets net/http retry if the receiver has just closed an idle connection
	sign(r.Header, h, id, start, body)
	response, err := s.transport.RoundTrip(r) // unlike http.Client, it follows no redirects
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no answer within %s", time.Since(start).Round(100*time.Millisecond))
	}
	if err != nil {
		return failure(withoutQuotes(err, h))
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusSwitchingProtocols { // its body is the connection itself, which ignores ctx
		_, _ = io.CopyN(io.Discard, response.Body, maxResponse) // so that the connection can be reused
	}
	return outcomeOf(response)
}

// withoutQuotes cuts an error where it starts to quote a malformed response, which may repeat
// the headers of the webhook.
func withoutQuotes(err error, h *pb.Webhook) error {
	if before, _, ok := strings.Cut(err.Error(), `"`); ok && len(h.Headers) > 0 {
		return errors.New(strings.TrimRight(before, ": "))
	}
	return err
}

// failure limits the text of an error, which may quote the receiver.
func failure(err error) outcome {
	return outcome{failure: strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, fmt.Sprintf("%.*s", maxError, err.Error()))}
}

func outcomeOf(r *http.Response) outcome {
	o := outcome{status: r.StatusCode}
	if o.status/100 == 2 {
		return o
	}

	o.failure = strings.TrimSpace(fmt.Sprintf("the receiver answered %d %s", o.status, http.StatusText(o.status)))
	if o.status/100 == 3 {
		o.failure += "; redirects are not followed, so give the webhook the final URL"
	}

	o.retryAfter = retryafter.Of(r.Header, time.Now())
	return o
}

// sign adds the headers of Standard Webhooks (https://www.standardwebhooks.com). id must not
// contain a dot.
func sign(header http.Header, h *pb.Webhook, id string, now time.Time, body []byte) {
	seconds := strconv.FormatInt(now.Unix(), 10)
	with := func(secret []byte) string {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(id + "." + seconds + "."))
		mac.Write(body)
		return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}

	signatures := with(h.Secret)
	if now.UnixMilli() < h.OldSecretUntil {
		signatures += " " + with(h.OldSecret)
	}

	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", seconds)
	header.Set("Webhook-Signature", signatures)
}
