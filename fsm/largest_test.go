package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Limits of the API for one request, and of the leader for one log entry.
const (
	entryWork    = 1024
	entryBytes   = 1 << 20
	takenKeys    = 100_000
	tagsOfLink   = 16
	linksVisited = 96
	partOfBackup = 256 << 10
)

// BenchmarkLargestEntries applies the largest log entry of each type of command to a large state. It prints
// the median and maximum times. There are no other writes, so no entry should take 50 ms, except for a
// recovery and a restore, which change the whole state. With
//
//	KGS_LINKS=10000000 KGS_STATE=/var/tmp/kgs go test ./fsm -run '^$' -bench LargestEntries -benchtime 1x
//
// there are ten million links and, for every hundred of them, one key that was returned separately. The state
// is stored in the directory and reused. KGS_ONLY is a regular expression that selects entries.
func BenchmarkLargestEntries(b *testing.B) {
	links := 100_000
	if text := os.Getenv("KGS_LINKS"); text != "" {
		links = check.Must(strconv.Atoi(text))
	}
	l := openLarge(b, os.Getenv("KGS_STATE"), links)
	only := regexp.MustCompile(os.Getenv("KGS_ONLY"))
	took := map[string][]time.Duration{}
	apply := func(entries []largestEntry) {
		for _, e := range entries {
			if !only.MatchString(e.name) {
				continue
			}
			b.StopTimer()
			entry := l.entry(e.commands()...)
			b.StartTimer()
			took[e.name] = append(took[e.name], l.timed(e.name, entry))
		}
	}
	for b.Loop() {
		apply(l.entries())
	}
	apply(l.lastEntries())
	median := func(name string) time.Duration {
		slices.Sort(took[name])
		return took[name][len(took[name])/2]
	}
	for _, name := range slices.SortedFunc(maps.Keys(took), func(a, b string) int {
		return cmp.Compare(median(b), median(a))
	}) {
		fmt.Printf("%9.1f ms, at most %.1f: %s\n", median(name).Seconds()*1000, slices.Max(took[name]).Seconds()*1000, name)
	}
}

func (l *large) timed(name string, entry LogEntry) time.Duration {
	start := time.Now()
	results, err := l.m.Apply([]LogEntry{entry})
	took := time.Since(start)
	check.NoError(l.t, err)
	for _, r := range results[0] {
		if r.Code != pb.Code_OK && r.Code != pb.Code_URLS_NOT_INDEXED {
			l.t.Fatalf("%s: got %v, want Code = %v or %v",
				name, r, pb.Code_OK, pb.Code_URLS_NOT_INDEXED)
		}
	}
	return took
}

// largestEntry is an entry whose commands may need preparation by other commands.
type largestEntry struct {
	name     string
	commands func() []*pb.Command
}

// full returns as many commands as the leader puts into one entry.
func full(command func() *pb.Command) (all []*pb.Command) {
	for work, size := 0, 0; ; {
		c := command()
		all, work, size = append(all, c), work+Work(c), size+proto.Size(c)
		if work+Work(c) > entryWork || size+proto.Size(c) > entryBytes { // the entry is full
			return all
		}
	}
}

func one(c *pb.Command) []*pb.Command { return []*pb.Command{c} }

func manyTags(of string) (tags []string) {
	for i := range tagsOfLink {
		tags = append(tags, fmt.Sprint(of, i))
	}
	return tags
}

func (l *large) entries() []largestEntry {
	long := "https://example.com/" + strings.Repeat("x", 400)
	link := func() *pb.Link {
		return &pb.Link{Url: long, Tags: manyTags("tag"), Owner: "ann", ExpiresAt: l.now + 60*minute}
	}
	return []largestEntry{
		{"create_link with 16 tags", func() []*pb.Command {
			return full(func() *pb.Command { return l.send(l.createLink(link())) })
		}},
		{"create_link with an alias and 16 tags", func() []*pb.Command {
			return full(func() *pb.Command {
				return l.send(cmd(&pb.CreateLink{Alias: fmt.Sprint("alias-", l.next()), Link: link()}))
			})
		}},
		{"create_link, not found among 100 of its URL", func() []*pb.Command {
			l.m.tx.State.IndexUrlsFrom = ""
			l.once("found", func() {
				for range maxFound {
					l.ok(l.createLink(&pb.Link{Url: "https://example.com/"}))
				}
			})
			return full(func() *pb.Command {
				n := int(l.next())
				c := l.createLink(&pb.Link{Url: "https://example.com/", Tags: []string{someTag(n), someTag(n / 1000)}})
				c.GetCreateLink().FindIfExists = true
				return l.send(c)
			})[:entryWork/SearchWork]
		}},
		{"create_link, the first to ask for a URL", func() []*pb.Command {
			l.m.tx.State.IndexUrlsFrom = l.someLink()
			return one(cmd(&pb.CreateLink{
				FindIfExists: true,
				Keyspace:     wide,
				Link:         &pb.Link{Url: "https://example.com/"},
			}))
		}},
		{"update_link with 16 tags", func() []*pb.Command {
			keys := l.taggedLinks()
			return full(func() *pb.Command {
				return l.send(cmd(&pb.UpdateLink{
					Key:       keys(),
					Url:       &long,
					SetTags:   true,
					Tags:      manyTags("new"),
					ExpiresAt: proto.Int64(l.now + 60*minute),
				}))
			})
		}},
		{"delete_link with 16 tags", func() []*pb.Command {
			keys := l.taggedLinks()
			return full(func() *pb.Command { return l.send(deleteLink(keys())) })
		}},
		{"visit_link", func() []*pb.Command {
			keys := l.taggedLinks()
			return full(func() *pb.Command { return cmd(&pb.VisitLink{Key: keys()}) })
		}},
		{"add_visits to links with much traffic", func() []*pb.Command {
			l.once("visited", l.visitMuch)
			return full(func() *pb.Command {
				op := &pb.AddVisits{}
				for _, key := range l.visited {
					op.Links = append(op.Links, &pb.LinkVisits{Key: key, Visits: &pb.Visits{
						Visits:    1,
						Days:      []uint32{1000},
						Counts:    []uint64{1},
						Referrers: map[string]uint64{"a.example": 1},
					}})
				}
				return cmd(op)
			})
		}},
		{"generate around 1024 aliases", func() []*pb.Command {
			mark := l.keyspace(hex).HighWaterMark
			l.apply(full(func() *pb.Command {
				mark += 2
				return alias(l.key(hex, mark-1))
			})...)
			return one(generate(hex, 2*entryWork))
		}},
		{"return_keys, every other one of 100000", func() []*pb.Command {
			parts := check.Must(l.m.ReturnParts(l.returnScattered().GetReturnKeys()))
			return full(func() *pb.Command {
				part := parts[0]
				parts = parts[1:]
				return cmd(part)
			})
		}},
		{"lease scattered keys, many times", func() []*pb.Command {
			l.endQuarantine()
			return full(func() *pb.Command {
				return l.send(cmd(&pb.Lease{Keyspace: hex, Count: 1, Direct: true, Owner: "ann"}))
			})
		}},
		{"lease 100000 scattered keys", func() []*pb.Command {
			l.endQuarantine()
			return one(lease(hex, min(takenKeys, l.keyspace(hex).Unused)))
		}},
		{"release a buffer of scattered keys", func() []*pb.Command {
			op := &pb.Release{Keyspace: hex}
			for len(op.Grants) < takenKeys && l.keyspace(hex).Unused > 0 {
				op.Grants = append(op.Grants, l.ok(lease(hex, min(takenKeys, l.keyspace(hex).Unused))).Grants...)
			}
			return one(cmd(op))
		}},
		{"release keys after their term, after a restart", func() []*pb.Command {
			commands := full(func() *pb.Command {
				l.ok(generate(wide, MaxLate))
				return cmd(&pb.Release{Keyspace: wide, Term: l.term, Grants: l.ok(lease(wide, MaxLate)).Grants})
			})
			l.term++
			check.NoError(l.t, l.m.keys.Load(l.m.db))
			return commands
		}},
		{"create_keyspace", func() []*pb.Command {
			return full(func() *pb.Command { return createKeyspace(l.newSpace()) })
		}},
		{"grow_keyspace", func() []*pb.Command {
			row := l.newSpace()
			row.CaseInsensitive = false // otherwise it would first search all links for aliases
			l.ok(createKeyspace(row))
			l.ok(generate(row.Name, size))
			l.ok(mayGrow(row.Name, true))
			return one(grow(row.Name, row.Length))
		}},
		{"update_keyspace", func() []*pb.Command {
			return full(func() *pb.Command { return l.send(mayGrow(wide, true)) })
		}},
		{"create_token beside 8000", func() []*pb.Command {
			l.haveTokens(8000)
			return full(l.newToken)
		}},
		{"revoke_token", func() []*pb.Command {
			l.haveTokens(9000)
			return full(func() *pb.Command { return l.send(l.oldToken()) })
		}},
		{"put_node", func() []*pb.Command {
			return one(cmd(&pb.PutNode{Node: &pb.Node{Id: "n2", DiskId: fmt.Sprint(l.next())}}))
		}},
		{"remove_node", func() []*pb.Command { return one(cmd(&pb.RemoveNode{Id: "n2"})) }},
		{"stage_backup", func() []*pb.Command {
			part, name := uint64(0), fmt.Sprint("r", l.next())
			return full(func() *pb.Command {
				part++
				return cmd(&pb.StageBackup{Restore: name, Part: part - 1, Data: make([]byte, partOfBackup-100)})
			})
		}},
		{"set_clock, of many new links", func() []*pb.Command {
			now := l.now
			l.now += 365 * 24 * 60 * minute
			for range 4 {
				l.apply(full(func() *pb.Command { // SetClock starts with the lowest keys
					return cmd(&pb.CreateLink{
						Alias: fmt.Sprint("-", l.next()),
						Link:  &pb.Link{Url: long},
						Ttl:   60 * minute,
					})
				})...)
			}
			l.now = now
			return one(cmd(&pb.SetClock{Time: now}))
		}},
		{"any, while links with 16 tags and records expire", func() []*pb.Command {
			l.apply(keep(DefaultRetention, true))
			for range 3 {
				l.apply(full(func() *pb.Command { return l.send(l.createLink(link())) })...)
			}
			l.now += 60*minute + ExpiredKept.Milliseconds()
			return full(func() *pb.Command { return mayGrow(wide, true) })
		}},
	}
}

// lastEntries change the state too much to be measured before the others.
func (l *large) lastEntries() []largestEntry {
	return []largestEntry{
		{"recover_cluster", func() []*pb.Command {
			return one(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}, Grow: true}))
		}},
		{"restore_backup", func() []*pb.Command {
			op := &pb.RestoreBackup{Restore: "last", Term: l.term, Grow: true}
			for file := bytes.NewBuffer(l.backup()); file.Len() > 0; op.Parts++ {
				l.ok(cmd(&pb.StageBackup{Restore: op.Restore, Part: op.Parts, Data: file.Next(partOfBackup)}))
			}
			return one(cmd(op))
		}},
	}
}
