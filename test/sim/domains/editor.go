package domains

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// Editor uses the conditions and fields that no other user does. It works in rounds, each with
// new names, so that it knows the only right answer to every request. It gives a round up
// when the cluster fails to answer.
type Editor struct {
	cluster Cluster
	random  *rand.Rand
	round   int
	spaces  int   // created so far
	at      *Node // where the last request went
}

const editorDomain = "edited.example"

// NewEditor returns an Editor.
func NewEditor(c Cluster, seed uint64) *Editor {
	return &Editor{cluster: c, random: rand.New(rand.NewPCG(seed, 600))}
}

// Run works until stop is closed.
func (e *Editor) Run(stop <-chan struct{}) {
	rounds := []func(){e.editLink, e.findLink, e.editLink, e.useReceipts, e.editLink, e.changeDomain, e.changeInBulk, e.changeRetention}
	for ready := false; ; e.round++ {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(e.random.IntN(int(3 * time.Second)))):
		}
		if ready {
			rounds[e.round%len(rounds)]()
			continue
		}
		a := e.send(e.node(), http.MethodPost, "/v1/domains", wire.Object("name", editorDomain))
		ready = a.Status/100 == 2 || a.Code() == "domain_exists"
	}
}

func (e *Editor) node() *Node {
	e.at = anyNode(e.cluster, e.random)
	return e.at
}

func (e *Editor) send(p *Node, method, path, body string) wire.Answer {
	if p == nil {
		return wire.Answer{}
	}
	return p.Send(wire.Request{Method: method, Path: path, Body: body, Timeout: patience})
}

// decided reports whether the answer says something about the request, not only about the cluster.
func decided(a wire.Answer) bool {
	return a.Heard && a.Status < 500 && a.Code() != "upgrade_pending" && a.Code() != "index_building"
}

// fields are those of a JSON object.
type fields map[string]any

// refusal is the answer with a code.
func refusal(code string) fields { return fields{"code": code} }

// expect sends a request through any node. The answer must have the wanted fields, and be a success
// unless they name a code. It returns nil if the round cannot go on.
func (e *Editor) expect(method, path string, body, want fields) fields {
	text := ""
	if body != nil {
		text = toJSON(body)
	}
	a := e.send(e.node(), method, path, text)
	if !decided(a) {
		return nil
	}
	got := fields{}
	a.Decode(&got) // a deletion has no body
	if name := got.differ(want); name != "" || want["code"] == nil && a.Status/100 != 2 {
		e.cluster.Violate("conditions", "%s answers %s %s %s with %d %s; want %s", e.at.Name, method, path, text, a.Status, a.Body, toJSON(want))
		return nil
	}
	return got
}

// differ returns the name of a wanted field that has another value, or "". Empty fields may be absent.
func (f fields) differ(want fields) string {
	var normal fields
	json.Unmarshal([]byte(toJSON(want)), &normal)
	for name, value := range normal {
		absent := f[name] == nil && slices.Contains([]string{`""`, "0", "false", "[]"}, toJSON(value))
		if !absent && !reflect.DeepEqual(f[name], value) {
			return name
		}
	}
	return ""
}

func toJSON(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(data)
}

// name is one that no earlier round has used.
func (e *Editor) name(kind string) string { return fmt.Sprint(kind, "-", e.round) }

// useReceipts creates a key space that requires receipts, and lifts the requirement.
func (e *Editor) useReceipts() {
	if e.spaces == 2 { // each costs the leaders a buffer
		return
	}
	e.spaces++
	space := e.name("receipts")
	settings := fields{"name": space, "prefix": space + "-", "check": true, "require_receipt": true}
	body := settings.with(fields{"alphabet": "wxyz", "length": 10, "blocklist": []string{"xyzw"}})
	if e.expect(http.MethodPost, "/v1/keyspaces", body, settings) == nil {
		return
	}
	taken := e.expect(http.MethodPost, "/v1/keys", fields{"keyspace": space, "count": 150}, nil)
	other := e.expect(http.MethodPost, "/v1/keys", fields{"keyspace": space, "count": 1}, nil)
	if taken == nil || other == nil {
		return
	}
	keys := taken["keys"].([]any)
	for _, key := range keys {
		if strings.Contains(key.(string), "xyzw") {
			e.cluster.Violate("conditions", "%s contains a blocked word", key)
		}
	}
	bind := func(key, receipt any, want fields) bool {
		body := fields{"url": editorSite, "domain": editorDomain, "keyspace": space, "key": key, "receipt": receipt}
		return e.expect(http.MethodPost, "/v1/links", body, want) != nil
	}
	lifted := fields{"require_receipt": false}
	_ = bind(keys[0], nil, refusal("receipt_required")) &&
		bind(keys[0], other["receipt"], refusal("invalid_receipt")) &&
		bind(keys[0], taken["receipt"], fields{"key": keys[0]}) &&
		e.expect(http.MethodPatch, "/v1/keyspaces/"+space, lifted, lifted) != nil &&
		bind(keys[1], nil, fields{"key": keys[1]})
}

// with returns a copy with more fields.
func (f fields) with(more fields) fields {
	all := fields{}
	maps.Copy(all, f)
	maps.Copy(all, more)
	return all
}

// changeDomain creates, changes and deletes a domain.
func (e *Editor) changeDomain() {
	name := e.name("domain") + ".example"
	path, link := "/v1/domains/"+name, "/v1/links/page?domain="+name
	domain := fields{
		"name":            name,
		"root_url":        "https://root.example.org/",
		"unknown_key_url": "https://key.example.org/",
	}
	change := fields{
		"unknown_path_url": "https://path.example.org/",
		"root_url":         "",
		"expired_url":      "https://expired.example.org/",
		"paused_url":       "https://paused.example.org/",
	}
	_ = e.expect(http.MethodPatch, path, change, refusal("domain_not_found")) != nil &&
		e.expect(http.MethodPost, "/v1/domains", domain, domain) != nil &&
		e.expect(http.MethodPost, "/v1/domains", fields{"name": name}, refusal("domain_exists")) != nil &&
		e.expect(http.MethodPatch, path, change, domain.with(change)) != nil &&
		e.expect(http.MethodPost, "/v1/links", fields{"url": editorSite, "alias": "page", "domain": name}, nil) != nil &&
		e.expect(http.MethodDelete, path, nil, refusal("domain_in_use")) != nil &&
		e.expect(http.MethodDelete, link, nil, nil) != nil &&
		e.expect(http.MethodDelete, path, nil, nil) != nil &&
		e.expect(http.MethodGet, path, nil, refusal("domain_not_found")) != nil
}

// changeRetention sets how long expired links are kept, and reads that through any node.
func (e *Editor) changeRetention() {
	const path = "/v1/cluster/retention"
	kept := fields{"keep_expired": "45d"} // always the same, because an earlier request may arrive late
	_ = e.expect(http.MethodPut, path, kept, kept) != nil && e.expect(http.MethodGet, path, nil, kept) != nil
}
