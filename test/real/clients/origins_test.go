package clients

import (
	"net/http"
	"strings"
	"testing"
)

// service answers as another service does.
func service(body string) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ func() response) {
		response{http.StatusOK, http.Header{"Content-Type": {"application/json"}}, []byte(body)}.write(w)
	}
}

// gateway drops the header that names the node.
func gateway(w http.ResponseWriter, _ *http.Request, forward func() response) {
	got := forward()
	got.header.Del("X-Kgs-Node")
	got.write(w)
}

// origins checks that every call tells the success of a node from that of another service.
func (s subject) origins(cases *group, front *proxy) {
	cases.run("only a node can report success", func(t *testing.T) {
		tag := s.name + "-origin"
		codes, keys := s.issue(t, tag, 1, 1), s.want(t, order{Op: "take", Count: 1}, ok, "")
		code, link := codes.Keys[0], s.want(t, order{Op: "create", Links: newLinks(tag, 0, 1)}, ok, "").Lines[0].Key
		for _, o := range []order{
			{Op: "take", Count: 1},
			{Op: "return", Receipt: keys.Receipt, Keys: keys.Keys},
			{Op: "verify", Key: code},
			{Op: "redeem", Key: code, Reference: "1"},
			{Op: "redemptions", Label: tag},
			{Op: "undo", Key: code, Reference: "1"},
			{Op: "revoke code", Key: code},
			{Op: "revoke take", Take: codes.Take},
			{Op: "create", Links: newLinks(tag, 1, 1)},
			{Op: "batch", Links: newLinks(tag, 2, 2)},
			{Op: "get", Key: link},
			{Op: "list", Tag: tag},
			{Op: "update", Key: link, Title: "new"},
			{Op: "delete", Key: link, Version: 1},
		} {
			o.Addrs = front.script(service(`{}`), service(`null`), service(`{"code":"OK","reference":"1","key":"k"}`)).addrs
			if r := s.do(t, o); r.Outcome == ok || !strings.Contains(r.Message, "another service") {
				t.Errorf(`%s at another service: %s: %s; want other than %q and "another service" in r.Message`,
					o.Op, r.Outcome, r.Message, ok)
			}
			o.Addrs = front.script(service(`{"status":"maintenance"}`), gateway).addrs
			s.want(t, o, ok, "")
		}
		s.wantState(t, code, "revoked")
	})
}
