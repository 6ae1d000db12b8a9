package arm64

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// work sends many kinds of commands through a node. Each call uses new names.
func (c *cluster) work(n *proc.Node) {
	c.round++
	c.useKeys(n)
	c.useCodes(n)
	c.useLinks(n)
	c.kgs(n, "domains add brand%d.example", c.round)
	c.kgs(n, "token create --role read --name reader%d", c.round)
}

func (c *cluster) useKeys(n *proc.Node) {
	c.take(n, "default", 50_000)
	c.pipe(c.kgs(n, "keys take -n 20 --json"), n, "keys return --from -")

	orders := fmt.Sprint("orders", c.round)
	c.kgs(n, "keyspace create %s --alphabet digits --length 6 --no-leading-zero --grow --standalone", orders)
	var existing strings.Builder
	for number := 100_000; number < 1_000_000; number += 499 {
		fmt.Fprintln(&existing, number)
	}
	c.pipe(existing.String(), n, "keys exclude - --keyspace %s", orders)
	c.take(n, orders, 2000)

	invites := fmt.Sprint("invites", c.round)
	check.NoError(c.t, os.WriteFile(filepath.Join(c.Dir, "words"), []byte("bad\nugh\n"), 0o600))
	c.kgs(n, "keyspace create %s --alphabet base58 --length 8 --prefix I%d- --blocklist words", invites, c.round)
	c.take(n, invites, 2000)
}

func (c *cluster) useCodes(n *proc.Node) {
	gifts := fmt.Sprint("gifts", c.round)
	c.kgs(n, "keyspace create %s --redeemable --alphabet crockford32 --length 12 --prefix G%d- --check", gifts, c.round)
	codes := c.take(n, gifts, 2000)

	for i, shop := range c.Nodes {
		c.kgs(shop, "codes redeem %s --keyspace %s --reference order", codes[i], gifts)
	}
	c.kgs(n, "codes undo %s --keyspace %s --reference order", codes[0], gifts)
	c.kgs(n, "codes revoke %s --keyspace %s", codes[0], gifts)
}

func (c *cluster) useLinks(n *proc.Node) {
	alias := func(i int) string { return fmt.Sprintf("page%d-%d", c.round, i) }
	tag := func(i int) string { return fmt.Sprintf("tag%d-%d", c.round, i%5) }

	var file strings.Builder
	file.WriteString("alias,url,title,tags\n")
	for i := range 500 {
		fmt.Fprintf(&file, "%s,https://old.example/%d,Café %d,%s\n", alias(i), i, i, tag(i))
	}
	c.pipe(file.String(), n, "links import -")
	c.pipe("a long secret", n, "links create https://example.org/ --password-file - --ttl 24h --max-visits 3")

	for i := range 200 {
		c.visit(c.Nodes[i%3], alias(i%50), fmt.Sprintf("https://blog%d.example/", i%7))
	}

	c.kgs(n, "links delete --tag %s --yes", tag(0))
	c.kgs(n, "links pause --tag %s --yes", tag(1))
	c.kgs(n, "links retarget https://old.example https://new.example --tag %s --yes", tag(2))
	c.kgs(n, "tags rename %s renamed%d --yes", tag(3), c.round)
}

// take takes keys, none of which may have been issued before.
func (c *cluster) take(n *proc.Node, keyspace string, count int) []string {
	keys := strings.Fields(c.kgs(n, "keys take -n %d --keyspace %s", count, keyspace))
	check.Equal(c.t, len(keys), count)

	for _, key := range keys {
		name := keyspace + "/" + key
		if c.issued[name] {
			c.t.Fatalf("%s was issued twice", name)
		}
		c.issued[name] = true
	}
	return keys
}

func (c *cluster) visit(n *proc.Node, key, referrer string) {
	request := check.Must(http.NewRequest(http.MethodGet, n.URL+"/"+key, nil))
	request.Header.Set("User-Agent", "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0")
	request.Header.Set("Referer", referrer)

	response, err := web.Do(request)
	check.NoError(c.t, err)
	response.Body.Close()
	check.Contains(c.t, response.Header.Get("Location"), "https://old.example/")
}
