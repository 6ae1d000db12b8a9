package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	// attemptTimeout is how long a node may work on a request; it is sent as X-Kgs-Timeout.
	attemptTimeout = 5 * time.Second
	// batchTimeout is attemptTimeout for a batch, and for the first byte of a backup.
	batchTimeout = 30 * time.Second
	// removeTimeout is attemptTimeout for the removal of a node. The cluster waits up to 12 s for that
	// node to drain its requests, and up to three times 1 s for members that hang.
	removeTimeout = 20 * time.Second
	// maxHedged is the largest body that is sent to a second node while the first one is
	// silent. Larger ones would compete for a slow connection.
	maxHedged = 64 << 10
)

// call is a logical request, which may be sent several times.
type call struct {
	method, path string
	query        url.Values
	body         io.ReaderAt
	size         int64 // of body
	contentType  string
	// idempotencyKey is the same in all attempts. If it is "", a mutation is only retried if it
	// has certainly not taken effect.
	idempotencyKey string
	// buffered marks a request for keys that the leader may serve from its in-memory buffer. That is fast, but the
	// leader does not remember the answer, so the keys in a lost response are wasted. The node ignores the
	// idempotency key of such a request, unless the key space holds voucher codes.
	//
	// If a response may have been lost, the client clears this flag for the retries. They then go through the raft log,
	// which does remember the answer. So a call wastes keys at most once.
	buffered bool
	// receiptAdvice asks the node whether links under the taken keys need the receipt.
	receiptAdvice bool
	// takes is the number of keys that the call takes.
	takes int
	// defaults marks a body that only states the defaults. Leaving it out is faster, but all
	// requests with one idempotency key must have the same body.
	defaults bool
	// dryRun marks a POST that changes nothing.
	dryRun bool
	// converges marks a change that has no second effect, although it has no idempotency key.
	converges bool
	// alone sends the call to one node at a time.
	alone bool
	// bulky marks a body that may take minutes to send, so it is not offered to full disks again.
	bulky bool
	// stream is set if the caller reads the response while it arrives.
	stream bool
	hold   time.Duration // how long a node may work on the call; 0: attemptTimeout
	// endless removes this limit.
	endless bool
	// resolveIn is the domain of a short link, which has no parameter for it.
	resolveIn string
	// async accepts a job as the response.
	async bool
	// result points to a struct of the type that the response has; nil: it is not JSON.
	result any
	// success reports whether a response is a success; nil: status 2xx.
	success func(*http.Response) bool
	// accept inspects a complete, successful response. An error fails the attempt.
	accept func(*answer) error
}

// idempotentCall returns a call for a change that can safely be repeated, such as a change of membership. The attempts
// must not overlap, so the call goes to one node at a time.
//
// The node needs no idempotency key for such a change. The call has one only so that the Client treats the call as safe
// to retry; see repeatable.
func idempotentCall(method, path string) *call {
	return &call{method: method, path: path, idempotencyKey: keyOrNew(""), alone: true}
}

// reads reports whether the call changes nothing.
func (c *call) reads() bool {
	return c.method == http.MethodGet || c.method == http.MethodHead || c.dryRun
}

// repeatable reports whether sending the call twice has no second effect.
func (c *call) repeatable() bool {
	return c.reads() || c.idempotencyKey != "" || c.buffered || c.converges
}

// hedged reports whether the call may be sent to the next node while one is silent.
func (c *call) hedged() bool { return c.repeatable() && !c.alone && c.size <= maxHedged }

// isLong reports whether the call may take long even at a healthy node.
func (c *call) isLong() bool { return c.hold != 0 || c.alone || c.size > maxHedged }

// isTransfer reports whether the call moves a backup, so that Config.Timeout does not limit it.
func (c *call) isTransfer() bool { return c.stream || c.endless }

func (c *call) setBody(body []byte, contentType string) {
	c.body, c.size, c.contentType = bytes.NewReader(body), int64(len(body)), contentType
}

func (c *call) setJSON(v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("client: %w", err)
	}
	if refusal := checkText(v, body); refusal != nil {
		return refusal
	}
	c.setBody(body, "application/json")
	return nil
}

// nodeTimeout returns how long a node may work on the call before ctx ends.
func (c *call) nodeTimeout(ctx context.Context) time.Duration {
	held := min(cmp.Or(c.hold, attemptTimeout), timeLeft(ctx)/10*9) // leaves time for the response
	if !c.hedged() {
		held = min(held, timeLeft(ctx)/2) // leaves time for another node
	}
	return max(held, time.Millisecond)
}

// request returns the HTTP request for one node.
func (c *call) request(ctx context.Context, addr, token string, held time.Duration, awaitsLeader bool) (*http.Request, error) {
	target := addr + c.path
	if len(c.query) > 0 {
		target += "?" + c.query.Encode()
	}

	request, err := http.NewRequestWithContext(ctx, c.method, target, nil)
	if err != nil {
		return nil, err
	}

	bare := c.defaults && c.idempotencyKey == ""
	if c.size > 0 && !bare {
		request.ContentLength = c.size
		request.GetBody = func() (io.ReadCloser, error) {
			return io.NopCloser(io.NewSectionReader(c.body, 0, c.size)), nil
		}
		request.Body, _ = request.GetBody()
	}

	header := request.Header
	header.Set("X-Kgs-Timeout", strconv.FormatInt(held.Milliseconds(), 10)+"ms")
	if c.contentType != "" && !bare {
		header.Set("Content-Type", c.contentType)
	}

	if c.idempotencyKey != "" {
		header.Set("Idempotency-Key", c.idempotencyKey)
	}
	if c.resolveIn != "" {
		header.Set("X-Kgs-Domain", c.resolveIn)
	}
	if prefer := c.preferences(awaitsLeader); prefer != "" {
		header.Set("Prefer", prefer)
	}
	if token != "" {
		header.Set("Authorization", "Bearer "+token)
	}

	return request, nil
}

// preferences returns the header Prefer. Nodes ignore those that they do not know.
func (c *call) preferences(awaitsLeader bool) string {
	all := make([]string, 0, 3)
	if c.buffered && c.idempotencyKey != "" {
		all = append(all, "buffered")
	}
	if c.receiptAdvice {
		all = append(all, "receipt-advice")
	}
	if c.async {
		all = append(all, "respond-async")
	}
	if !awaitsLeader {
		all = append(all, "require-leader")
	}
	return strings.Join(all, ", ")
}
