package domains

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// passwordHash is that of a password that no visitor knows. A real password would cost too much time.
const passwordHash = "$argon2id$v=19$m=19456,t=2,p=1$RcDP5CYrTgHcsAeQlJvJ8A$99ilQpbbaHih40lm+qPPLOdfeP1XkVzpEKg1ibvRQD4"

const (
	farAhead   = "2080-01-01T00:00:00.000Z"
	editorSite = "https://edited.example.org/"
)

// linkValues are what the fields of a link may be set to.
var linkValues = map[string][]any{
	"url":           {editorSite + "a", editorSite + "b"},
	"title":         {"", "One", "Another"},
	"tags":          {[]string{}, []string{"a"}, []string{"a", "b"}},
	"redirect":      {301, 302, 307, 308},
	"forward_query": {false, true},
	"paused":        {false, false, true},
	"max_visits":    {100, 200},
	"expires_at":    {"2090-01-01T00:00:00.000Z", "2091-01-01T00:00:00.000Z"},
	"not_before":    {"1999-01-01T00:00:00.000Z", "1999-02-01T00:00:00.000Z", farAhead},
	"password_hash": {"", "", passwordHash},
	"rules":         {[]fields{}, []fields{{"url": editorSite + "de", "languages": []string{"de"}}}},
}

// someValues draws values for the URL and about half of the other fields.
func (e *Editor) someValues() fields {
	f := fields{}
	for _, name := range slices.Sorted(maps.Keys(linkValues)) {
		if values := linkValues[name]; name == "url" || e.random.IntN(2) == 0 {
			f[name] = values[e.random.IntN(len(values))]
		}
	}
	return f
}

// shown is how the API shows a link with these values.
func shown(values fields) fields {
	link := values.with(fields{"has_password": values["password_hash"] == passwordHash})
	delete(link, "password_hash")
	return link
}

func linkPath(key string) string { return "/v1/links/" + key + "?domain=" + editorDomain }

// editLink is the life of a link whose changes depend on its version.
func (e *Editor) editLink() {
	key, values := e.name("link"), e.someValues()
	path := linkPath(key)
	link := e.expect(http.MethodPost, "/v1/links", values.with(fields{"alias": key, "domain": editorDomain}), shown(values))
	if link == nil || !e.visit(key, values) {
		return
	}
	old, change := link.version(), e.someValues().with(fields{"owner": e.name("owner")})
	values = values.with(change)
	link = e.expect(http.MethodPatch, path, change.with(fields{"if_version": old}), shown(values))
	_ = link != nil &&
		e.visit(key, values) &&
		e.expect(http.MethodPatch, path, e.someValues().with(fields{"if_version": old}), refusal("link_changed")) != nil &&
		e.expect(http.MethodDelete, fmt.Sprint(path, "&if_version=", old), nil, refusal("link_changed")) != nil &&
		e.expect(http.MethodGet, path, nil, shown(values).with(fields{"version": link.version()})) != nil &&
		e.race(path, link.version()) &&
		e.expect(http.MethodDelete, "/v1/links/"+key+"/visits?domain="+editorDomain, nil, nil) != nil &&
		e.deleteLink(path)
}

func (f fields) version() uint64 {
	version, _ := f["version"].(float64) // absent: 0
	return uint64(version)
}

// visit follows a link through the node that has just changed it.
func (e *Editor) visit(key string, values fields) bool {
	a := e.send(e.at, http.MethodGet, "https://"+editorDomain+"/"+key+"?from=mail", "")
	if !decided(a) {
		return false
	}
	got := fields{"status": float64(a.Status), "code": a.Code(), "target": a.Header.Get("Location")}
	want := fields{"status": http.StatusFound, "target": values["url"]}
	if status, set := values["redirect"]; set {
		want["status"] = status
	}
	if values["forward_query"] == true {
		want["target"] = fmt.Sprint(values["url"], "?from=mail")
	}
	if values["paused"] == true {
		want = refusal("link_paused")
	} else if values["not_before"] == farAhead {
		want = refusal("link_not_yet")
	} else if values["password_hash"] == passwordHash {
		want = refusal("password_required")
	}
	if got.differ(want) != "" {
		e.cluster.Violate("conditions", "%s answers a visitor of the link %s with %s; want %s", e.at.Name, toJSON(values), toJSON(got), toJSON(want))
	}
	return true
}

// race sends two changes of one version at once. Exactly one may succeed.
func (e *Editor) race(path string, version uint64) bool {
	var answers [2]wire.Answer
	var sent sync.WaitGroup
	for i := range answers {
		p := e.node()
		sent.Go(func() {
			answers[i] = e.send(p, http.MethodPatch, path, wire.Object("title", fmt.Sprint("Racer ", i), "if_version", version))
		})
	}
	sent.Wait()
	a, b := answers[0], answers[1]
	if !decided(a) || !decided(b) {
		return false
	}
	if a.Code()+b.Code() != "link_changed" {
		e.cluster.Violate("conditions", "two changes of version %d of %s are answered with %s and %s", version, path, a.Body, b.Body)
	}
	return true
}

func (e *Editor) deleteLink(path string) bool {
	link := e.expect(http.MethodGet, path, nil, nil)
	return link != nil &&
		e.expect(http.MethodDelete, fmt.Sprint(path, "&if_version=", link.version()), nil, nil) != nil &&
		e.expect(http.MethodGet, path, nil, refusal("link_not_found")) != nil
}

// findLink asks twice for a link that is to exist only once.
func (e *Editor) findLink() {
	body := fields{
		"url":            editorSite + e.name("found"),
		"domain":         editorDomain,
		"keyspace":       branded,
		"find_if_exists": true,
	}
	if e.send(e.node(), http.MethodGet, "/v1/keyspaces/"+branded, "").Status != http.StatusOK {
		return // the brand has yet to create it
	}
	if link := e.expect(http.MethodPost, "/v1/links", body, nil); link != nil {
		e.expect(http.MethodPost, "/v1/links", body, fields{"key": link["key"]})
	}
}

// changeInBulk changes and deletes the one of two links that has a tag. The other one gets a new owner.
func (e *Editor) changeInBulk() {
	tagged, spared := e.name("tagged"), e.name("spared")
	create := func(key string) bool {
		body := fields{"url": editorSite, "domain": editorDomain, "alias": key, "tags": []string{key}}
		return e.expect(http.MethodPost, "/v1/links", body, nil) != nil
	}
	bulk := func(action string, body fields) bool {
		step := e.expect(http.MethodPost, "/v1/links/bulk/"+action+"?domain="+editorDomain, body.with(fields{"tag": tagged}), nil)
		return step != nil && step["next_cursor"] == nil
	}
	_ = create(tagged) &&
		create(spared) &&
		bulk("delete", fields{"dry_run": true}) &&
		bulk("update", fields{"add_tags": []string{"z"}, "paused": true, "new_owner": "ann"}) &&
		bulk("retarget", fields{"from": editorSite, "to": editorSite + "moved/"}) &&
		e.expect(http.MethodGet, linkPath(tagged), nil, fields{"tags": []string{tagged, "z"}, "paused": true, "owner": "ann", "url": editorSite + "moved/"}) != nil &&
		bulk("delete", nil) &&
		e.expect(http.MethodGet, linkPath(tagged), nil, refusal("link_not_found")) != nil &&
		e.expect(http.MethodGet, linkPath(spared), nil, fields{"tags": []string{spared}}) != nil &&
		e.expect(http.MethodPatch, linkPath(spared), fields{"owner": "heir"}, fields{"owner": "heir"}) != nil
}
