package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var adminSubject = subject{"admin", stockSettings, []useCase{
	{"status", "key space", someCalls, getStatus},
	{"metrics", "key space", someCalls, func(s *scene) step { return step{items: s.listLength(), requests: s.request("GET /metrics", nil)} }},
	{"health", "check", manyCalls, checkHealth},
	{"keyspace-list", "key space", someCalls, listKeyspaces},
	{"keyspace-get", "key space", manyCalls, getKeyspace},
	{"token-list", "token", someCalls, listTokens},
	{"domains-list", "domain", someCalls, listDomains},
	{"webhooks-list", "list", manyCalls, listWebhooks},
	{"webhooks-test", "event", someCalls, testWebhook},
	{"webhooks-update", "webhook", someCalls, updateWebhook},
	{"webhooks-create", "webhook", fewCalls, createWebhook},
	{"webhooks-delete", "webhook", fewCalls, deleteWebhook},
	{"keyspace-update", "key space", someCalls, updateKeyspace},
	{"keyspace-create", "key space", someCalls, createKeyspace},
	{"token-create", "token", someCalls, createToken},
	{"token-register", "token", someCalls, registerToken},
	{"token-revoke", "token", someCalls, revokeToken},
	{"domains-update", "domain", someCalls, updateDomain},
	{"domains-add", "domain", someCalls, addDomain},
	{"domains-delete", "domain", someCalls, deleteDomain},
}}

var backupSubject = subject{"backups", stockLinks, []useCase{
	{"snapshot-save", "link", 1, saveBackup},
	{"snapshot-verify", "link", 1, verifyBackup},
	{"snapshot-restore", "link", 1, restoreBackup},
}}

// listLength is the number of key spaces, of valid tokens and of domains in the stock.
func (s *scene) listLength() int { return s.size / 25 }

// stockSettings stores key spaces, domains, a webhook and tokens, most of which are revoked.
func stockSettings(s *scene) {
	s.inParallel(s.listLength()-1, func(i int) error { // the cluster has one of each already
		if _, err := s.api.CreateKeyspace(s.ctx, standalone(fmt.Sprint("space-", i))); err != nil {
			return err
		}
		if _, err := s.api.AddDomain(s.ctx, fmt.Sprintf("go%d.example", i), client.DomainTargets{}); err != nil {
			return err
		}
		return errOf(s.api.CreateToken(s.ctx, readerToken))
	})

	s.inParallel(s.size/2, func(int) error {
		token, err := s.api.CreateToken(s.ctx, readerToken)
		if err != nil {
			return err
		}
		return s.api.RevokeToken(s.ctx, token.ID)
	})

	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.t.Cleanup(receiver.Close)
	s.receiver = receiver.URL
	s.webhook = s.newWebhook()
}

func getStatus(s *scene) step {
	return step{
		items:    s.listLength(),
		requests: s.request("GET /v1/cluster", nil),
		command:  []string{"status"},
		inGo:     func() error { return errOf(s.api.ClusterStatus(s.ctx)) },
	}
}

func checkHealth(s *scene) step {
	return step{
		requests: s.request("GET /readyz", nil),
		command:  []string{"health"},
		inGo: func() error {
			_, _, err := s.api.Ready(s.ctx)
			return err
		},
	}
}

func standalone(name string) client.NewKeyspace {
	return client.NewKeyspace{Name: name, Alphabet: "base58", Length: 9, Standalone: true}
}

func (s *scene) anyKeyspace() string { return fmt.Sprint("space-", s.random.IntN(s.listLength()-1)) }

func listKeyspaces(s *scene) step {
	return step{
		items:    s.listLength(),
		requests: s.pages("GET /v1/keyspaces", nil, "keyspaces"),
		command:  []string{"keyspace", "list"},
		inGo:     func() error { return errOf(s.api.Keyspaces(s.ctx)) },
		script:   script("keyspaces", nil),
	}
}

func getKeyspace(s *scene) step {
	name := s.anyKeyspace()
	return step{
		requests: s.request("GET /v1/keyspaces/"+name, nil),
		command:  []string{"keyspace", "stats", name},
		inGo:     func() error { return errOf(s.api.Keyspace(s.ctx, name)) },
		script:   script("keyspace", nil, name),
	}
}

func updateKeyspace(s *scene) step {
	name, restricted := s.anyKeyspace(), s.random.IntN(2) == 0
	return step{
		requests: s.request("PATCH /v1/keyspaces/"+name, fields{"restricted": restricted}),
		command:  []string{"keyspace", "update", name, fmt.Sprint("--restricted=", restricted), "--yes"},
		inGo: func() error {
			return errOf(s.api.UpdateKeyspace(s.ctx, name, client.KeyspaceChanges{Restricted: &restricted}))
		},
	}
}

func createKeyspace(s *scene) step {
	k := standalone(s.word())
	return step{
		requests: s.request("POST /v1/keyspaces", fields{"name": k.Name, "alphabet": k.Alphabet, "length": k.Length, "standalone": true}),
		command:  []string{"keyspace", "create", k.Name, "--alphabet", k.Alphabet, "--length", fmt.Sprint(k.Length), "--standalone", "--yes"},
		inGo:     func() error { return errOf(s.api.CreateKeyspace(s.ctx, k)) },
	}
}

var readerToken = client.NewToken{Role: "read"}

func listTokens(s *scene) step {
	return step{
		items:    s.listLength(),
		requests: s.pages("GET /v1/tokens", nil, "tokens"),
		command:  []string{"token", "list"},
		inGo:     func() error { return errOf(s.api.Tokens(s.ctx)) },
	}
}

func createToken(s *scene) step {
	return step{
		requests: s.request("POST /v1/tokens", fields{"role": readerToken.Role}),
		command:  []string{"token", "create", "--role", readerToken.Role},
		inGo:     func() error { return errOf(s.api.CreateToken(s.ctx, readerToken)) },
	}
}

func registerToken(s *scene) step {
	const hex = "0123456789abcdef"
	text := "kgs_" + s.text(hex, 8) + "_" + s.text(base62, 42) + "A" // 32 bytes in base64
	return step{
		requests: s.request("POST /v1/tokens", fields{"role": readerToken.Role, "token": text}),
		command:  []string{"token", "create", "--role", readerToken.Role, "--from-file", s.file(".token", []byte(text))},
		inGo:     func() error { return errOf(s.api.RegisterToken(s.ctx, text, readerToken)) },
	}
}

func revokeToken(s *scene) step {
	token, err := s.api.CreateToken(s.ctx, readerToken)
	check.NoError(s.t, err)
	return step{
		requests: s.request("DELETE /v1/tokens/"+token.ID, nil),
		command:  []string{"token", "revoke", token.ID, "--yes"},
		inGo:     func() error { return s.api.RevokeToken(s.ctx, token.ID) },
	}
}

func listDomains(s *scene) step {
	return step{
		items:    s.listLength(),
		requests: s.pages("GET /v1/domains", nil, "domains"),
		command:  []string{"domains", "list"},
		inGo:     func() error { return errOf(s.api.Domains(s.ctx)) },
	}
}

func updateDomain(s *scene) step {
	name, target := fmt.Sprintf("go%d.example", s.random.IntN(s.listLength()-1)), s.urls.Next()
	return step{
		requests: s.request("PATCH /v1/domains/"+name, fields{"root_url": target}),
		command:  []string{"domains", "update", name, "--root-url", target},
		inGo:     func() error { return errOf(s.api.UpdateDomain(s.ctx, name, client.DomainTargets{RootURL: &target})) },
	}
}

func addDomain(s *scene) step {
	name := s.word() + ".example"
	return step{
		requests: s.request("POST /v1/domains", fields{"name": name}),
		command:  []string{"domains", "add", name},
		inGo:     func() error { return errOf(s.api.AddDomain(s.ctx, name, client.DomainTargets{})) },
	}
}

func deleteDomain(s *scene) step {
	name := s.word() + ".example"
	check.NoError(s.t, errOf(s.api.AddDomain(s.ctx, name, client.DomainTargets{})))
	return step{
		requests: s.request("DELETE /v1/domains/"+name, nil),
		command:  []string{"domains", "delete", name},
		inGo:     func() error { return s.api.DeleteDomain(s.ctx, name) },
	}
}

func (s *scene) newWebhook() (id string) {
	created, err := s.api.CreateWebhook(s.ctx, client.NewWebhook{URL: s.receiver + "/" + s.word()})
	check.NoError(s.t, err)
	return created.ID
}

func listWebhooks(s *scene) step {
	return step{
		requests: s.request("GET /v1/webhooks", nil),
		command:  []string{"webhooks", "list"},
		inGo:     func() error { return errOf(s.api.Webhooks(s.ctx)) },
	}
}

func testWebhook(s *scene) step {
	return step{
		requests: s.request("POST /v1/webhooks/"+s.webhook+"/test", nil),
		command:  []string{"webhooks", "test", s.webhook},
		inGo:     func() error { return errOf(s.api.TestWebhook(s.ctx, s.webhook)) },
	}
}

func updateWebhook(s *scene) step {
	name := s.word()
	return step{
		requests: s.request("PATCH /v1/webhooks/"+s.webhook, fields{"name": name}),
		command:  []string{"webhooks", "update", s.webhook, "--name", name},
		inGo:     func() error { return errOf(s.api.UpdateWebhook(s.ctx, s.webhook, client.WebhookChanges{Name: &name})) },
	}
}

// createWebhook first deletes the webhooks of earlier measurements, because a cluster can have only a few.
func createWebhook(s *scene) step {
	existing, err := s.api.Webhooks(s.ctx)
	check.NoError(s.t, err)
	for _, w := range existing {
		if w.ID != s.webhook {
			check.NoError(s.t, s.api.DeleteWebhook(s.ctx, w.ID))
		}
	}

	target := s.receiver + "/" + s.word()
	return step{
		requests: s.request("POST /v1/webhooks", fields{"url": target}),
		command:  []string{"webhooks", "create", target},
		inGo:     func() error { return errOf(s.api.CreateWebhook(s.ctx, client.NewWebhook{URL: target})) },
	}
}

func deleteWebhook(s *scene) step {
	id := s.newWebhook()
	return step{
		requests: s.request("DELETE /v1/webhooks/"+id, nil),
		command:  []string{"webhooks", "delete", id, "--yes"},
		inGo:     func() error { return s.api.DeleteWebhook(s.ctx, id) },
	}
}

func (s *scene) backup() []byte {
	var backup bytes.Buffer
	check.NoError(s.t, s.api.Backup(s.ctx, &backup))
	return backup.Bytes()
}

func saveBackup(s *scene) step {
	return step{
		items:    s.size,
		requests: s.request("GET /v1/cluster/snapshot", nil),
		command:  []string{"snapshot", "save", filepath.Join(s.dir, s.word()+".backup")},
		inGo:     func() error { return s.api.Backup(s.ctx, io.Discard) },
	}
}

func verifyBackup(s *scene) step {
	return step{
		items:   s.size,
		command: []string{"snapshot", "verify", s.file(".backup", s.backup())},
	}
}

func restoreBackup(s *scene) step {
	backup := s.backup()
	return step{
		items:   s.size,
		command: []string{"snapshot", "restore", s.file(".backup", backup), "--yes"},
		inGo:    func() error { return errOf(s.api.Restore(s.ctx, bytes.NewReader(backup), int64(len(backup)), 0)) },
	}
}
