package clients

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

const shops = "../../../docs/examples/shop"

// TestShops runs the example shops while leaders are killed. KGS_SHOP_VOUCHERS is the number of vouchers of each.
func TestShops(t *testing.T) {
	t.Parallel()
	vouchers, err := strconv.Atoi(cmp.Or(os.Getenv("KGS_SHOP_VOUCHERS"), "60"))
	if err != nil || vouchers < 2 {
		t.Fatal("KGS_SHOP_VOUCHERS: want a number of at least 2")
	}
	s := startCluster(t)
	token := s.tokenFor(t, "vouchers")
	for name, build := range map[string]func(*testing.T) (dir string, line []string){"go": goShop, "typescript": typeScriptShop, "python": pythonShop} {
		t.Run(name, func(t *testing.T) {
			dir, line := build(t)
			checkRefusedCodes(t, dir, line)
			sold := s.runShop(t, dir, line, token, vouchers)
			if len(sold) != vouchers {
				t.Errorf("the shop has accepted %d of %d vouchers", len(sold), vouchers)
			}
			if stored := s.redeemed(t, name+"-shop"); !maps.Equal(sold, stored) {
				t.Errorf("the shop's %d orders are not the cluster's %d redemptions", len(sold), len(stored))
			}
		})
	}
}

// checkRefusedCodes checks that a shop asks once about a code that is refused, and goes on. Each voucher is named after
// its refusal.
func checkRefusedCodes(t *testing.T, dir string, line []string) {
	var calls sync.Map // by order: the idempotency key, which all attempts of one call share
	node := func(w http.ResponseWriter, r *http.Request, _ func() response) {
		var asked struct{ Code, Reference string }
		json.NewDecoder(r.Body).Decode(&asked)
		if asked.Code == "" {
			io.WriteString(w, `{"keyspace":"vouchers","receipt":"AQ","take":"1","warning":"guessable",
				"keys":["code_mistyped","code_not_issued","code_revoked","code_redeemed","code_expired","code_not_yet"]}`)
			return
		}
		key := r.Header.Get("Idempotency-Key")
		if first, _ := calls.LoadOrStore(asked.Reference, key); first != key {
			t.Errorf("the shop asks again after %s", asked.Code)
		}
		// A node logs such a refusal. Without the index, a client with a second attempt under way could not know the
		// outcome, and the shop would be right to ask again.
		w.Header().Set("X-Kgs-Index", "1")
		refusal(http.StatusConflict, asked.Code)(w, r, nil)
	}
	address := startProxy(t, []string{""}).script(node).addrs[0]
	out := run(t, dir, slices.Concat([]string{"env", "KGS_ADDR=" + address}, line, []string{"6"})...)
	if strings.Contains(out, "order-") || !strings.Contains(out, "guessable") {
		t.Errorf("want the warning of the take and no sale, got:\n%s", out)
	}
}

func goShop(t *testing.T) (dir string, line []string) {
	dir = t.TempDir()
	run(t, shops, "go", "build", "-buildvcs=false", "-o", dir, ".")
	return dir, []string{filepath.Join(dir, "shop"), "-vouchers"}
}

func typeScriptShop(t *testing.T) (dir string, line []string) {
	in := installTypeScript(t)
	run(t, shops, "cp", "shop.ts", in.dir)
	in.compile(t, "shop.ts")
	return in.dir, []string{"node", "shop.js"}
}

func pythonShop(t *testing.T) (dir string, line []string) {
	in := installPython(t)
	run(t, shops, "cp", "shop.py", in.dir)
	return in.dir, in.command("shop")
}

// runShop returns the order that has got each voucher. It kills the leader at the first sale, halfway, and after
// every thousand.
func (s subject) runShop(t *testing.T, dir string, line []string, token string, vouchers int) (sold map[string]string) {
	victim := s.cluster.Leader()
	shop := exec.CommandContext(t.Context(), line[0], append(line[1:], strconv.Itoa(vouchers))...)
	var faults proc.Output
	shop.Dir, shop.Stderr = dir, &faults
	shop.Env = append(os.Environ(), "KGS_ADDR="+strings.Join(s.cluster.URLs(), ","), "KGS_TOKEN="+token)
	output, err := shop.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := shop.Start(); err != nil {
		t.Fatal(err)
	}
	stalled := time.AfterFunc(patience, func() { shop.Process.Kill() })
	defer stalled.Stop()

	sold = map[string]string{}
	kills := 0
	for sales := bufio.NewScanner(output); sales.Scan(); stalled.Reset(patience) {
		if len(sold)%min(vouchers/2, 1000) == 0 {
			victim.Kill()
			victim.Start()
			victim.WaitReady(patience)
			victim = s.cluster.Leader()
			kills++
		}
		code, order, _ := strings.Cut(sales.Text(), " ")
		if first, twice := sold[code]; twice {
			t.Fatalf("%s was accepted for %s and for %s", code, first, order)
		}
		sold[code] = order
	}
	if err := shop.Wait(); err != nil {
		t.Fatalf("after %d sales: %v\n%s", len(sold), err, &faults)
	}
	t.Logf("%d vouchers sold, %d leaders killed", len(sold), kills)
	return sold
}

// redeemed returns the references that have redeemed the codes with a label. No code may have two.
func (s subject) redeemed(t *testing.T, label string) map[string]string {
	t.Helper()
	references := map[string]string{}
	for r, err := range s.admin.Redemptions(t.Context(), vouchers, label) {
		if err != nil {
			t.Fatal(err)
		}
		if first, twice := references[r.Code]; twice {
			t.Errorf("%s was redeemed by %s and by %s", r.Code, first, r.Reference)
		}
		references[r.Code] = r.Reference
	}
	return references
}

func TestTheDocsShowTheRealShop(t *testing.T) {
	page, err := os.ReadFile("../../../docs/vouchers.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(filepath.Join(shops, "shop.py"))
	if err != nil {
		t.Fatal(err)
	}

	_, shown, _ := strings.Cut(string(page), "```python\n")
	shown, _, _ = strings.Cut(shown, "```")
	if !strings.HasPrefix(shown, "def checkout(") || !strings.Contains(string(source), shown+"\n\n") {
		t.Errorf("docs/vouchers.md shows this, want the function checkout of shop.py:\n%s", shown)
	}

	links := regexp.MustCompile(`\(examples/shop/([\w.]+)\)`).FindAllSubmatch(page, -1)
	if len(links) != 3 {
		t.Errorf("docs/vouchers.md links to %d shops, want 3", len(links))
	}
	for _, link := range links {
		only(t, shops, string(link[1]))
	}
}
