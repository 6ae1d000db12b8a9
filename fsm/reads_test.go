package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// pages reads all pages of a query.
func (d *driver) pages(q ListQuery) (keys []string, pages int) {
	d.t.Helper()
	for {
		list, err := d.m.List(q)
		page, next := list.Links, list.Next
		check.NoError(d.t, err)
		pages++
		for _, l := range page {
			keys = append(keys, l.Key)
		}
		if next == "" {
			return keys, pages
		}
		q.After = next
	}
}

func TestLinksInPages(t *testing.T) {
	d := newDriver(t)
	for i := range 10 {
		d.ok(cmd(&pb.CreateLink{Alias: fmt.Sprint("k", i), Link: &pb.Link{
			Url:   fmt.Sprint("https://example.com/", i),
			Title: fmt.Sprintf("Title %c", 'A'+i),
			Tags:  []string{"all", fmt.Sprint("odd", i%2)},
		}}))
	}
	d.ok(deleteLink("k4"))
	d.ok(deleteLink("k9"))
	for name, c := range map[string]struct {
		q    ListQuery
		want string
	}{
		"all":            {ListQuery{}, "[k0 k1 k2 k3 k5 k6 k7 k8]"},
		"after":          {ListQuery{After: "k3"}, "[k5 k6 k7 k8]"},
		"tag":            {ListQuery{LinkFilter: LinkFilter{Tags: []string{"odd1"}}}, "[k1 k3 k5 k7]"},
		"tag, after":     {ListQuery{LinkFilter: LinkFilter{Tags: []string{"odd1"}}, After: "k3"}, "[k5 k7]"},
		"no such tag":    {ListQuery{LinkFilter: LinkFilter{Tags: []string{"odd"}}}, "[]"},
		"text in a key":  {ListQuery{LinkFilter: LinkFilter{Texts: []string{"K7"}}}, "[k7]"},
		"text in a URL":  {ListQuery{LinkFilter: LinkFilter{Texts: []string{"COM/3"}}}, "[k3]"},
		"text in titles": {ListQuery{LinkFilter: LinkFilter{Texts: []string{"title b"}}}, "[k1]"},
		"text in tags":   {ListQuery{LinkFilter: LinkFilter{Texts: []string{"ODD0"}, Tags: []string{"all"}}}, "[k0 k2 k6 k8]"},
		"no such text":   {ListQuery{LinkFilter: LinkFilter{Texts: []string{"nothing"}}}, "[]"},
	} {
		for _, limit := range []int{1, 3, 100} {
			c.q.Limit = limit
			if got, _ := d.pages(c.q); fmt.Sprint(got) != c.want {
				t.Errorf("%s, limit %d: %v, want %s", name, limit, got, c.want)
			}
		}
	}
}

func TestTagsInOrder(t *testing.T) {
	d := newDriver(t)
	for i, tags := range [][]string{{"b", "a"}, {"a b", "a"}, {"ü"}, {"gone"}, {}} {
		create := alias(fmt.Sprint("link", i))
		create.GetCreateLink().Link.Tags = tags
		d.ok(create)
	}
	d.ok(deleteLink("link3"))
	for after, want := range map[string]string{"": "[a a b b]", "a": "[a b b ü]", "a a": "[a b b ü]", "b": "[ü]", "ü": "[]"} {
		tags, err := d.m.Tags(after, 3)
		check.NoError(t, err)
		check.Equal(t, fmt.Sprint(tags), want)
	}
}

// The number of rows that are read for one page is limited.
func TestLinksVisitBoundedRows(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	t.Parallel()
	d := newDriver(t)
	cmds := make([]*pb.Command, maxVisited+5)
	for i := range cmds {
		cmds[i] = alias(fmt.Sprintf("a%06d", i))
	}
	d.apply(cmds...)
	list, err := d.m.List(ListQuery{LinkFilter: LinkFilter{Texts: []string{"a020003"}}, Limit: 10})
	page, next := list.Links, list.Next
	check.NoError(t, err)
	check.Equal(t, len(page), 0)
	check.Equal(t, next, "a019999")
	keys, pages := d.pages(ListQuery{LinkFilter: LinkFilter{Texts: []string{"a020003"}}, Limit: 10})
	check.Equal(t, fmt.Sprint(keys, pages), "[a020003] 2")

	last := len(cmds) - 1 // deleted links hardly count
	for i := range last {
		cmds[i] = deleteLink(fmt.Sprintf("a%06d", i))
	}
	d.apply(cmds[:last]...)
	keys, pages = d.pages(ListQuery{Limit: 1})
	check.Equal(t, fmt.Sprint(keys, pages), "[a020004] 1")
}

func TestKeyTellsWhereAKeyStands(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10))
	d.ok(lease(digits, 5))
	d.ok(taken(digits, d.key(digits, 1)))
	d.ok(taken(digits, d.key(digits, 2)))
	d.ok(deleteLink(d.key(digits, 2)))
	for pos, want := range map[uint64]string{0: "LEASE false", 1: "LEASE true", 2: "LEASE false", 7: "unused false", 999_999: "ungenerated false"} {
		key := d.key(digits, pos)
		s, err := d.m.Key("", key)
		check.NoError(t, err)
		check.Equal(t, fmt.Sprint(d.state(digits, key), " ", s.Link), want)
		check.Equal(t, s.Position, pos)
		check.Equal(t, s.Keyspace, digits)
	}
	if _, err := d.m.Key(digits, "hello"); !errors.Is(err, ErrNotInKeyspace) {
		t.Fatalf("got %v, want ErrNotInKeyspace", err)
	}
	if _, err := d.m.Key("nope", "000000"); !errors.Is(err, ErrKeyspaceNotFound) {
		t.Fatalf("got %v, want ErrKeyspaceNotFound", err)
	}
}

func TestKeyRowsInPages(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	d.ok(generate(hex, 100))
	for range 5 {
		d.ok(lease(digits, 10))
	}
	d.ok(lease(hex, 10))
	var froms []uint64
	for from := uint64(0); ; {
		rows, err := d.m.KeyRows(store.UsedKeys, 1, from, 2)
		check.NoError(t, err)
		if len(rows) == 0 {
			break
		}
		for _, r := range rows {
			froms = append(froms, r.From)
			from = r.To
		}
	}
	check.Equal(t, fmt.Sprint(froms), "[0 10 20 30 40]")
	rows, err := d.m.KeyRows(store.UnusedKeys, 2, 0, 2)
	check.NoError(t, err)
	check.Equal(t, fmt.Sprint(rows[0].Run, len(rows)), "{10 100} 1")
}

// Every error code of the protocol has its error.
func TestResultErrors(t *testing.T) {
	check.NoError(t, ResultError(&pb.Result{}))
	for code, name := range pb.Code_name {
		err := ResultError(&pb.Result{Code: pb.Code(code), Detail: "why"})
		if code != 0 && !errors.Is(err, codeErrors[pb.Code(code)]) {
			t.Errorf("%s: got %v, want %v", name, err, codeErrors[pb.Code(code)])
		}
	}
	if ResultError(&pb.Result{Code: 999}) == nil {
		t.Error("an unknown code returned no error")
	}
}

// Readers on other goroutines see each key in exactly one table, and never a part of an entry.
func TestReadersWhileApplying(t *testing.T) {
	d := emptyDriver(t)
	defer d.close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var readers sync.WaitGroup
	for name, read := range map[string]func() error{
		"links": func() error {
			list, err := d.m.List(ListQuery{Limit: 1000})
			page := list.Links
			if err == nil && len(page)%2 != 0 {
				err = fmt.Errorf("%d links, but each entry creates two", len(page))
			}
			return err
		},
		"formed": func() error {
			if d.m.ClusterID() == "" {
				return nil
			}
			if _, _, err := d.m.Space(digits); err != nil {
				return err
			}
			_, err := d.m.Keyspace(digits)
			return err
		},
		"key": func() error {
			perm, _, err := d.m.Space(digits)
			if err != nil {
				return nil
			}
			applied := d.m.Applied() // load this before the lookup: entries may be applied in between
			s, err := d.m.Key(digits, string(perm.AppendKey(nil, 3)))
			if err == nil && s.Row == nil && !s.Unused && applied > 40 {
				err = errors.New("the key is not in any table")
			}
			return err
		},
		"counters": func() error {
			state, err := d.m.State()
			if err == nil && state.Links%2 != 0 {
				err = fmt.Errorf("%d links", state.Links)
			}
			return err
		},
		"position": func() error {
			applied := d.m.Applied()
			if index, _ := d.m.Position(); index < applied {
				return fmt.Errorf("readers see index %d, but the store is at %d", applied, index)
			}
			_, _, err := d.m.Digest()
			return err
		},
		"wait": func() error { return d.m.WaitApplied(context.Background(), d.m.Applied()) },
	} {
		readers.Go(func() {
			for ctx.Err() == nil {
				if err := read(); err != nil {
					t.Errorf("%s: %v", name, err)
					return
				}
			}
		})
	}
	d.ok(cmd(testInit()))
	d.ok(generate(digits, 1000))
	rounds := 100
	if testing.Short() {
		rounds = 30
	}
	for i := range rounds {
		n := fmt.Sprint(i)
		d.apply(request(alias("a"+n), 1, uint64(2*i+1), uint64(2*i)), idempotent(alias("b"+n), n))
		r := d.ok(request(lease(digits, 3), 1, uint64(2*i+2), uint64(2*i)))
		d.ok(cmd(&pb.Release{Keyspace: digits, Grants: r.Grants}))
		if i == rounds/2 {
			check.NoError(t, d.m.Restore(bytes.NewReader(d.stream())))
		}
	}
	cancel()
	readers.Wait()
}

// Every lease leaves a deleted row in unused_keys and in requests. A large store keeps millions of them.
func TestReadsStepOverDeletedRowsOnce(t *testing.T) {
	for table, read := range map[store.Table]func(d *driver){
		store.UnusedKeys: func(d *driver) { check.Equal(d.t, len(d.rows(store.UnusedKeys, digits)), 1) },
		store.Requests: func(d *driver) {
			results, err := d.m.Answered([]*pb.Command{request(lease(digits, 1), 77, 50, 50)}, d.now)
			check.NoError(d.t, err)
			check.Equal(d.t, results[0].GetIndex(), d.index)
		},
	} {
		t.Run(table.String(), func(t *testing.T) {
			d := newDriver(t)
			d.ok(generate(digits, 100))
			for seq := uint64(1); seq <= 50; seq++ {
				d.ok(request(lease(digits, 1), 77, seq, seq))
			}
			d.reopen() // forgets what the leases have found out
			read(d)
			d.wantNoDeletedRowsPassed(table)
		})
	}
}
