package process

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A cluster requires tokens. The token that it creates at the start is valid on every node and after the
// leader's death. A revoked token is not valid anywhere.
func TestTokens(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3, "--auth", "on")
	printed := regexp.MustCompile(`admin token stored in (\S+)`)
	var token string
	check.Until(t, 20*time.Second, func() (bool, string) {
		for _, n := range c.Nodes {
			if found := printed.FindStringSubmatch(n.Output.String()); found != nil {
				data, err := os.ReadFile(found[1])
				if err != nil {
					t.Fatal(err)
				}
				token = strings.TrimSpace(string(data))
			}
			if strings.Contains(n.Output.String(), "kgs_") {
				t.Fatalf("the output of %s contains a token", n.ID)
			}
		}
		return token != "", "no token was created"
	})
	c.Token = token
	ctx := t.Context()
	as := func(n *proc.Node, token string) *client.Client {
		api, err := client.New(client.Config{Addrs: []string{n.URL}, Token: token, Timeout: patience})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(api.Close)
		return api
	}
	may := func(n *proc.Node, token string) error {
		_, err := as(n, token).ClusterStatus(ctx)
		return err
	}
	for _, n := range c.Nodes {
		if err := may(n, token); err != nil {
			t.Errorf("%s: %v", n.ID, err)
		}
		if err := may(n, ""); !client.HasCode(err, "unauthorized") {
			t.Errorf("%s, without a token: %v", n.ID, err)
		}
	}

	// A token is valid on all nodes as soon as its creation has been acknowledged.
	made, err := as(c.Nodes[0], token).CreateToken(ctx, client.NewToken{Role: "write"})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		if err := may(n, made.Text); err != nil {
			t.Errorf("%s does not know the new token: %v", n.ID, err)
		}
		if _, err := as(n, made.Text).CreateToken(ctx, client.NewToken{Role: "admin"}); !client.HasCode(err, "forbidden") {
			t.Errorf("%s: a writer created an admin token: %v", n.ID, err)
		}
	}
	link, err := as(c.Nodes[1], made.Text).CreateLink(ctx, client.NewLink{URL: "https://go.dev/"})
	if err != nil {
		t.Fatal(err)
	}

	leader := c.Leader()
	leader.Kill()
	var left []*proc.Node
	for _, n := range c.Nodes {
		if n != leader {
			left = append(left, n)
		}
	}
	for _, n := range left {
		if err := may(n, token); err != nil {
			t.Errorf("%s, after the leader's death: %v", n.ID, err)
		}
		if _, err := as(n, made.Text).Take(ctx, "", 1); err != nil {
			t.Errorf("%s, after the leader's death: %v", n.ID, err)
		}
		checkRedirect(t, n.URL, link.Key, "https://go.dev/") // redirects need no token
	}

	if err := as(left[0], token).RevokeToken(ctx, made.ID); err != nil {
		t.Fatal(err)
	}
	if err := may(left[0], made.Text); !client.HasCode(err, "unauthorized") {
		t.Errorf("%s, which revoked the token: %v", left[0].ID, err)
	}
	leader.Start() // its state still contains the token
	leader.WaitReady(30 * time.Second)
	for _, n := range c.Nodes {
		check.Until(t, 20*time.Second, func() (bool, string) {
			err := may(n, made.Text)
			return client.HasCode(err, "unauthorized"), n.ID + " still accepts the revoked token"
		})
		if err := may(n, token); err != nil {
			t.Errorf("%s, at the end: %v", n.ID, err)
		}
	}
	all := ""
	for _, n := range c.Nodes {
		all += n.Output.String()
	}
	if strings.Contains(all, token) || strings.Contains(all, made.Text) {
		t.Error("the logs contain a token")
	}
	if files, _ := filepath.Glob(filepath.Join(c.Dir, "*", "admin.token*")); len(files) != 1 {
		t.Errorf("files with tokens: got %v, want 1 file", files)
	}
	response, err := http.Get(c.Nodes[0].URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusUnauthorized {
		t.Errorf("metrics: got %s, want 401", response.Status)
	}
}

// The README's single node requires tokens, and has no TLS.
func TestASingleNodeAdmitsNobodyUntilItsAdminSaysSo(t *testing.T) {
	t.Parallel()
	c := proc.Layout{Nodes: 1, Args: []string{"--auth", "on"}, Untrusted: true}.Start(t)
	c.AwaitToken()
	n1 := c.Nodes[0]

	// The node's own checks of its port still pass.
	admin := environment{"KGS_ADDR=" + n1.URL, "KGS_TOKEN=" + c.Token}
	admin.kgs(t, "status", "--check", "--timeout", "1m")

	stranger := c.Join("n2")
	if stranger.WaitExit(patience) == 0 {
		t.Error("the refused node has exited with 0")
	}
	check.Contains(t, stranger.Output.String(), "admits no new member")

	restartAdding(n1, "--insecure")
	stranger.Start()
	stranger.WaitReady(patience)
}
