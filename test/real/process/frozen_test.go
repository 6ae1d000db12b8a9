package process

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// The data of every release opens, with every acknowledged write and no repeated key.
// freezeCluster has recorded the data: three nodes that were killed during writes, with one follower lagging.
func TestFrozenClustersOfAllReleases(t *testing.T) {
	t.Parallel()
	for _, release := range releases.All(t) {
		for name, open := range map[string]func(*testing.T, thawedCluster){
			"all":      openWithAllNodes,
			"majority": openWithAMajority,
			"recover":  openThroughARecovery,
			"backup":   openFromTheBackup,
		} {
			t.Run(release.Name+"/"+name, func(t *testing.T) {
				t.Parallel()
				open(t, thaw(t, release))
			})
		}
	}
}

// A thawedCluster is a copy of a frozen cluster. Its nodes have new addresses, because the stored ones need not be free.
type thawedCluster struct {
	manifest
	dir                       string
	leader, follower, lagging *proc.Node // as they were at the time of the crash
}

func thaw(t *testing.T, release releases.Release) thawedCluster {
	dir, m := unpackArchive(t, release.Cluster)

	// The age of the recording is no downtime.
	nodes := proc.Existing(t, dir, []string{m.Leader, m.Follower, m.Lagging}, "--auth", "on", "--max-downtime", "never").Nodes
	return thawedCluster{m, dir, nodes[0], nodes[1], nodes[2]}
}

func startAll(nodes ...*proc.Node) {
	for _, node := range nodes {
		node.Start()
	}
	for _, node := range nodes {
		node.WaitReady(patience)
	}
}

func openWithAllNodes(t *testing.T, c thawedCluster) {
	nodes := []*proc.Node{c.leader, c.follower, c.lagging}
	startAll(nodes...)

	for _, node := range nodes {
		c.checkReads(plainAPI{t, node.URL, c.AdminToken})
	}
	api := plainAPI{t, c.lagging.URL, c.AdminToken}
	c.checkWrites(api)
	c.checkNewKeys(api, smallSpace)

	// A node exits if its state differs from the leader's.
	for _, node := range nodes {
		node.WaitReady(patience)
	}
}

// Only the follower has the last writes, and it does not know that all of them were committed.
func openWithAMajority(t *testing.T, c thawedCluster) {
	startAll(c.follower, c.lagging)

	api := plainAPI{t, c.lagging.URL, c.AdminToken}
	c.checkReads(api)
	c.checkWrites(api)
	c.checkNewKeys(api, smallSpace)

	// The former leader may have entries that were never committed.
	startAll(c.leader)
	c.AfterBackup.check(plainAPI{t, c.leader.URL, c.AdminToken})
}

// The follower has every acknowledged write, because the leader had no other node for its majority.
func openThroughARecovery(t *testing.T, c thawedCluster) {
	kgs(t, "cluster", "recover", "--data-dir", c.follower.Dir, "--yes")
	startAll(c.follower)

	api := plainAPI{t, c.follower.URL, c.AdminToken}
	c.acceptLostRedemptions(api)
	c.checkReads(api)
	c.checkWrites(api)
	c.checkResume(api)
}

// A backup brings no tokens and no receipts into another cluster.
func openFromTheBackup(t *testing.T, c thawedCluster) {
	api := plainAPI{t: t, url: proc.Start(t, 1).Nodes[0].URL}
	kgs(t, "snapshot", "restore", filepath.Join(c.dir, backupFile), "--yes", "--addr", api.url)

	c.acceptLostRedemptions(api)
	c.BeforeBackup.check(api)
	c.AfterBackup.checkKeys(api) // the margin has burned them
	c.checkNewKeys(api, "default", largeSpace)
	c.checkRedeeming(api)
	c.checkResume(api)
}

// checkResume checks that a disaster has suspended the small key space, and resumes it with the keys in use.
func (m manifest) checkResume(api plainAPI) {
	_, refusal := api.ask("POST /v1/keys", fmt.Sprintf(`{"keyspace": %q}`, smallSpace))
	check.Equal(api.t, decodeAnswer[struct{ Code string }](refusal).Code, "keyspace_suspended")

	inUse := slices.Concat(m.BeforeBackup.Issued[smallSpace], m.AfterBackup.Issued[smallSpace])
	file := filepath.Join(api.t.TempDir(), "in-use.txt")
	check.NoError(api.t, os.WriteFile(file, []byte(strings.Join(inUse, "\n")), 0o600))

	admin := environment{"KGS_ADDR=" + api.url, "KGS_TOKEN=" + api.token}
	admin.kgs(api.t, "keys", "exclude", file, "--keyspace", smallSpace, "--resume")
	m.checkNewKeys(api, smallSpace)
}

func (m manifest) acceptLostRedemptions(api plainAPI) {
	if len(m.BeforeBackup.Codes) > 0 {
		api.must("PATCH /v1/keyspaces/"+voucherSpace, `{"accept_lost_redemptions": true}`)
	}
}

func (m manifest) checkReads(api plainAPI) {
	m.BeforeBackup.check(api)
	m.AfterBackup.check(api)

	for token, role := range m.Tokens {
		status, answer := plainAPI{api.t, api.url, token}.ask("GET /v1/tokens/self", "")
		check.Equal(api.t, decodeAnswer[struct{ Role string }](answer).Role, role)
		check.Equal(api.t, status == http.StatusUnauthorized, role == "")
	}
}

func (m manifest) checkWrites(api plainAPI) {
	m.checkReturns(api)
	m.checkNewKeys(api, "default", largeSpace)
	m.checkRedeeming(api)
	api.must("POST /v1/links", `{"url": "https://example.org/new"}`)
}

// checkReturns tries each return again. If the cluster had lost a return, the receipt would still cover the keys.
func (m manifest) checkReturns(api plainAPI) {
	for _, returned := range m.Returns {
		status, answer := api.ask("POST /v1/keys/return", string(check.Must(json.Marshal(returned))))
		if status == http.StatusInternalServerError || decodeAnswer[struct{ Returned int }](answer).Returned > 0 {
			api.t.Errorf("a second return of %v: %d %s", returned.Keys, status, answer)
		}
	}
}

// usedKeys returns the keys of a key space that the cluster must not issue.
func (m manifest) usedKeys(t *testing.T, space string) *keySet {
	used := newKeySet()
	for _, key := range slices.Concat(m.BeforeBackup.Issued[space], m.AfterBackup.Issued[space], m.BeforeBackup.Excluded[space]) {
		used.add(t, key)
	}
	return used
}

// checkNewKeys compares only the next keys with the acknowledged ones. answers.checkKeys rules out a later repeat.
func (m manifest) checkNewKeys(api plainAPI, spaces ...string) {
	for _, space := range spaces {
		used := m.usedKeys(api.t, space)
		taken := decodeAnswer[takenKeys](api.must("POST /v1/keys", fmt.Sprintf(`{"keyspace": %q, "count": 1000}`, space)))
		check.Equal(api.t, len(taken.Keys), 1000)
		for _, key := range taken.Keys {
			used.add(api.t, key)
		}
	}
}

// checkRedeeming redeems every code for a new order, which only the valid codes allow. New codes must differ from all.
func (m manifest) checkRedeeming(api plainAPI) {
	if len(m.BeforeBackup.Codes) == 0 {
		return
	}

	used := newKeySet()
	for code, state := range m.BeforeBackup.Codes {
		used.add(api.t, code)
		body := fmt.Sprintf(`{"keyspace": %q, "code": %q, "reference": "new-order"}`, voucherSpace, code)
		if state == "valid" {
			api.must("POST /v1/codes/redeem", body)
			continue
		}
		_, refusal := api.ask("POST /v1/codes/redeem", body)
		check.Equal(api.t, decodeAnswer[struct{ Code string }](refusal).Code, "code_"+state)
	}

	taken := api.must("POST /v1/keys", fmt.Sprintf(`{"keyspace": %q, "count": 100}`, voucherSpace))
	for _, code := range decodeAnswer[takenKeys](taken).Keys {
		used.add(api.t, code)
	}
}

// The fields that must survive an upgrade. Others, such as counters and the short URL, change by themselves.
type (
	linkFields struct {
		Key, URL, Title, Owner, Domain string
		Alias, Paused                  bool
		Tags                           []string
		Redirect                       int
		Rules                          []map[string]any
		CreatedAt                      time.Time `json:"created_at"`
		UpdatedAt                      time.Time `json:"updated_at"`
		NotBefore                      time.Time `json:"not_before"`
		ExpiresAt                      time.Time `json:"expires_at"`
		MaxVisits                      int       `json:"max_visits"`
		ForwardQuery                   bool      `json:"forward_query"`
		HasPassword                    bool      `json:"has_password"`
	}
	domainFields struct {
		Name    string
		RootURL string `json:"root_url"`
	}
	keyspaceFields struct {
		Name, Alphabet, Prefix string
		Length                 int
		Check, Redeemable      bool
	}
)

// check reads everything that the cluster has acknowledged.
func (a answers) check(api plainAPI) {
	checkObjects[linkFields](api, a.Links)
	checkObjects[domainFields](api, a.Domains)
	checkObjects[keyspaceFields](api, a.Keyspaces)
	a.checkKeys(api)

	for _, path := range a.Deleted {
		_, answer := api.ask("GET "+path, "")
		check.Equal(api.t, decodeAnswer[struct{ Code string }](answer).Code, "link_not_found")
	}
	for code, state := range a.Codes {
		answer := api.must("POST /v1/codes/verify", fmt.Sprintf(`{"keyspace": %q, "code": %q}`, voucherSpace, code))
		check.Equal(api.t, decodeAnswer[struct{ State string }](answer).State, state)
	}
}

func checkObjects[Fields any](api plainAPI, acknowledged map[string]json.RawMessage) {
	for path, want := range acknowledged {
		got := api.must("GET "+path, "")
		if diff := check.Diff(decodeAnswer[Fields](got), decodeAnswer[Fields](want)); diff != "" {
			api.t.Errorf("%s differs from the acknowledged answer:\n%s", path, diff)
		}
	}
}

func (a answers) checkKeys(api plainAPI) {
	type keyState struct {
		State    string
		Excluded bool
	}
	stateOf := func(space, key string) keyState {
		return decodeAnswer[keyState](api.must("GET /v1/keys/"+key+"?keyspace="+space, ""))
	}

	for space, keys := range a.Issued {
		for _, key := range keys {
			if got := stateOf(space, key).State; got != "used" {
				api.t.Errorf("the issued key %s of %s is %s", key, space, got)
			}
		}
	}
	for space, keys := range a.Excluded {
		for _, key := range keys {
			if !stateOf(space, key).Excluded {
				api.t.Errorf("the key %s of %s is not excluded", key, space)
			}
		}
	}
}
