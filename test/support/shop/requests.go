package shop

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

var errGaveUp = errors.New("the run has ended before an outcome was known")

// answer is the last answer to a request that may have been sent several times.
type answer struct {
	wire.Answer
	request  string
	doubtful bool // an earlier attempt may still take effect
}

// decided reports whether an answer says something about the request, not only about the cluster.
func decided(a wire.Answer) bool {
	return a.Heard && a.Status < 500 && a.Status != http.StatusTooManyRequests && a.Code() != "upgrade_pending"
}

// settle retries a request through one node after the other until it is decided. It gives up soon after the run
// has ended. Any goroutine may call it.
func (s *Shop) settle(node int, method, path, body string) answer {
	return s.settleRequest(node, wire.Request{Method: method, Path: path, Body: body})
}

// settleRequest is settle for a request with headers.
func (s *Shop) settleRequest(node int, r wire.Request) answer {
	a := answer{request: r.Method + " " + r.Path + " " + r.Body}
	r.Timeout = 5 * time.Second
	if node %= 1 << 20; node%4 == 0 { // too short for an election, so the outcome is often unknown
		r.Timeout = 100 * time.Millisecond
	}
	for late := 0; late < 3; node++ {
		if a.Answer = s.cluster.Send(node, r); decided(a.Answer) {
			break
		}
		a.doubtful, r.Timeout = true, 5*time.Second
		select {
		case <-s.stop:
			late++
		case <-time.After(100 * time.Millisecond):
		}
	}
	return a
}

// call sends a request about a code. An empty reference is left out.
func (s *Shop) call(node int, action, code, reference string) answer {
	if s.restricted && node%3 == 0 {
		code = strings.NewReplacer("shop", "SHOP", "-", "\u2013").Replace(code[:len(s.space)+1]) + "\u200b" + code[len(s.space)+1:]
	}
	fields := []any{"keyspace", s.space, "code", code}
	if reference != "" {
		fields = append(fields, "reference", reference)
	}
	return s.settle(node, http.MethodPost, "/v1/codes/"+action, wire.Object(fields...))
}

// expect checks that the answer has this error code, or is a success that it decodes into v if the code is "".
func (s *Shop) expect(a answer, code string, v any) error {
	if !decided(a.Answer) {
		return errGaveUp
	}
	s.cluster.Checked(Oracle, 1)
	if code == "" && (a.Status/100 != 2 || a.Decode(v) != nil) {
		return a.wrong("a success")
	}
	if code != "" && (a.Status/100 == 2 || a.Code() != code) {
		return a.wrong(code)
	}
	return nil
}

func (a answer) wrong(want any) error {
	return fmt.Errorf("%s: got %d %.400s, want %+v", a.request, a.Status, a.Body, want)
}
