package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// promises judges a log by what callers were promised. It knows the commands, the answers
// and the text of each key, and no rule of the key tables: a mistake that the machine and
// its model share shows here.
//
//	keys    a key goes to a second holder only once the first has given it back; after a
//	        restore or a recovery no key comes again that was ever issued before
//	links   a name is given to one link, ever, unless an admin puts a link back; a link resolves
//	        until it is deleted, expires or is lost by a restore that says so
//	domains a key that was leased has one link in the whole cluster, and is no alias in any
//	        domain; a domain exists as long as it has links
//	visits  the count toward a link's visit limit never falls, unless an edit gives a limit to a
//	        link without one; see usedVisits
//	exclude no lease grants a key after its exclusion, which names every key that somebody has
//	foreign no lease grants a key after the loser of a split brain has reported it
//	counts  the counters are what the answers add up to
type promises struct {
	d      *driver
	latest int64 // no entry is later: what expires by then may be gone
	done   map[[2]uint64]bool

	keys    map[nameOfKey]*holder
	held    map[string]int  // keys that somebody has, by key space
	lied    map[string]bool // keys that a drawn leader released although they have links
	links   map[string]*pb.Link
	names   map[string]string // of all links ever: the key space of the key, "" for an alias
	linked  map[string]string // the same by key, without the domain
	aliases []string
	claimed map[uint32]*claims
	used    usedVisits

	excluded map[nameOfKey]bool
	foreign  []*pb.ForeignKeys

	backups   map[[32]byte]map[string]*pb.Link
	staged    map[string][]byte
	restores  int
	uncounted bool // nobody knows what a restore, or a recovery, has burned
}

type nameOfKey struct{ space, key string }

// holder is who was given a key last: one caller, or a leader for whom it likes.
type holder struct {
	lease, term uint64
	direct      bool
	gone        bool // given back
	burned      bool // it must not come again
	mayBeBurned bool // a floor or a report of foreign keys has followed the lease
}

// claims are the positions of a length that are used without a lease: those that it began
// above, and those of aliases that are keys of it.
type claims struct {
	of, count int // of is how many aliases were looked at
	above     uint64
	seen      map[uint64]bool // several aliases can have one position
}

func newPromises(d *driver) *promises {
	return &promises{
		d:        d,
		keys:     map[nameOfKey]*holder{},
		held:     map[string]int{},
		lied:     map[string]bool{},
		links:    map[string]*pb.Link{},
		names:    map[string]string{},
		linked:   map[string]string{},
		claimed:  map[uint32]*claims{},
		used:     usedVisits{counts: map[string]uint64{}},
		backups:  map[[32]byte]map[string]*pb.Link{},
		staged:   map[string][]byte{},
		excluded: map[nameOfKey]bool{},
	}
}

// backup takes one, and notes which links are in it.
func (p *promises) backup() []byte {
	file := p.d.backup()
	p.backups[sha256.Sum256(file)] = maps.Clone(p.links)
	return file
}

// applied judges an entry and its answers.
func (p *promises) applied(index uint64, e *pb.Entry, results []*pb.Result) {
	p.d.t.Helper()
	p.latest = max(p.latest, e.Time)
	p.done = map[[2]uint64]bool{}
	for i, c := range e.Commands {
		if fault := p.judge(index, c, results[i]); fault != "" {
			p.d.t.Fatalf("log index %d: %v\nanswered %v\n%s", index, c, results[i], fault)
		}
	}
	if fault := cmp.Or(p.compare(), p.used.compare(p.d.m)); fault != "" {
		p.d.t.Fatalf(`after log index %d, %v: got %s; want ""`, index, e, fault)
	}
}

func (p *promises) judge(index uint64, c *pb.Command, r *pb.Result) string {
	if r.Index != index || r.Replayed {
		return "" // answered before
	}
	notFound := errors.Is(ResultError(r), ErrLinkNotFound)
	if id := c.Request; (r.Code == pb.Code_OK || notFound) && id != nil {
		if p.done[[2]uint64{id.Session, id.Seq}] {
			return "" // the same request twice in an entry
		}
		p.done[[2]uint64{id.Session, id.Seq}] = true
	}
	if notFound {
		for _, key := range []string{c.GetUpdateLink().GetKey(), c.GetDeleteLink().GetKey(), c.GetVisitLink().GetKey()} {
			if p.mustBe(key) {
				return "the link is there"
			}
		}
	}
	if r.Code != pb.Code_OK {
		return ""
	}
	if fault := p.used.judge(c, r, p.links[r.Key]); fault != "" {
		return fault
	}

	switch op := c.Op.(type) {
	case *pb.Command_Lease:
		return p.leased(op.Lease, r)
	case *pb.Command_TakeCodes:
		return p.leased(&pb.Lease{Keyspace: op.TakeCodes.Keyspace, Direct: true}, r)
	case *pb.Command_ExcludeKeys:
		return p.excludedKeys(op.ExcludeKeys, r.Excluded)
	case *pb.Command_BurnKeys:
		p.reported(op.BurnKeys)
		p.mayBurn()
	case *pb.Command_Release:
		return p.released(op.Release, r)
	case *pb.Command_ReturnKeys:
		return p.returned(op.ReturnKeys, r)
	case *pb.Command_CreateLink:
		return p.created(op.CreateLink, r)
	case *pb.Command_UpdateLink:
		return p.changed(r, op.UpdateLink.Url)
	case *pb.Command_VisitLink:
		return p.changed(r, nil)
	case *pb.Command_DeleteLink:
		delete(p.links, r.Key)
	case *pb.Command_SetClock:
		for key, link := range p.links {
			if link.ExpiresAt != 0 { // it may expire earlier now
				p.links[key] = &pb.Link{Url: link.Url, ExpiresAt: 1}
			}
		}
	case *pb.Command_StageBackup:
		if op.StageBackup.Part == 0 {
			p.staged[op.StageBackup.Restore] = nil
		}
		p.staged[op.StageBackup.Restore] = append(p.staged[op.StageBackup.Restore], op.StageBackup.Data...)
	case *pb.Command_RestoreBackup:
		return p.restored(op.RestoreBackup, r.Restored)
	case *pb.Command_CreateKeyspace, *pb.Command_GrowKeyspace:
		if row := r.Keyspace; r.Count == 1 {
			p.claimed[row.Id] = &claims{count: int(row.HighWaterMark), above: row.HighWaterMark}
		} else if c.GetCreateKeyspace().GetFloor() > 0 {
			p.uncounted = true // the floor of a key space that exists may burn keys
			p.mayBurn()
		}
	case *pb.Command_RecoverCluster:
		p.burn()
	case *pb.Command_ResumeCluster:
		if op.ResumeCluster.RolledBack {
			p.burn()
		}
	}
	return ""
}

func spaceName(name string) string {
	if name == "" {
		return DefaultKeyspace
	}
	return name
}

func (p *promises) leased(op *pb.Lease, r *pb.Result) string {
	space := spaceName(op.Keyspace)
	for _, g := range r.Grants {
		if fault := p.grantsForeign(space, g); fault != "" {
			return fault
		}
		for _, key := range p.d.keysOf(space, &pb.Result{Grants: []*pb.Grant{g}}) {
			at := nameOfKey{space, key}
			if was := p.keys[at]; was != nil && (was.burned || !was.gone) {
				return fmt.Sprintf("%s was issued before: %+v", key, *was)
			}
			if p.excluded[at] {
				return fmt.Sprintf("%s is excluded", key)
			}
			if of, linked := p.linked[key]; linked &&
				(of == "" || of == space) &&
				!p.lied[key] &&
				p.d.m.HasLinks(space) {
				return fmt.Sprintf("%s names a link, or did", key)
			}
			p.keys[at] = &holder{lease: g.Lease, term: r.Term, direct: op.Direct}
			p.held[space]++
		}
	}
	return ""
}

// released: only the leader that leased the keys knows that it gave none of them away, and
// after its term somebody may have guessed one.
func (p *promises) released(op *pb.Release, r *pb.Result) string {
	space := spaceName(op.Keyspace)
	for _, key := range p.d.keysOf(space, r) {
		h := p.keys[nameOfKey{space, key}]
		_, linked := p.linked[key]
		linked = linked && p.d.m.HasLinks(space)
		switch {
		case h == nil || h.gone || h.direct:
			return fmt.Sprintf("%s is in no buffer: %+v", key, h)
		case h.term != r.Term && (linked || h.term != op.Term || h.burned):
			return fmt.Sprintf("%s is not this leader's to give back: %+v, linked %t", key, *h, linked)
		case linked:
			p.lied[key] = true
		}
		p.giveBack(space, h)
	}
	return ""
}

func (p *promises) giveBack(space string, h *holder) {
	h.gone = true
	p.held[space]--
}

// returned: the caller has the key of the lease that its receipt names, and never bound it.
// Of a part of the keys the answer does not say which they are.
func (p *promises) returned(op *pb.ReturnKeys, r *pb.Result) string {
	receipt, err := receipts.OpenOwn(op.As, p.d.m.ReceiptSecret(), op.Receipt)
	lengths := p.d.lengths()
	at := slices.IndexFunc(lengths, func(s length) bool { return s.row.Id == receipt.Space })
	if err != nil || at < 0 {
		return fmt.Sprint("the receipt is void: ", err)
	}
	s := lengths[at]
	proven := map[string]uint64{} // leases
	for _, g := range receipt.Grants {
		for i := range g.Count {
			proven[string(s.perm.AppendKey(nil, g.From+i))] = g.Lease
		}
	}
	count := uint64(0)
	for _, key := range op.Keys {
		if canonical, ok := s.perm.Canonical(key); ok {
			key = canonical
		}
		h := p.keys[nameOfKey{s.row.Name, key}]
		lease, ok := proven[key]
		if _, linked := p.linked[key]; !ok ||
			linked && !s.row.Standalone ||
			h == nil ||
			h.gone ||
			h.burned ||
			h.lease != lease {
			if !op.Partly {
				return fmt.Sprintf("%s is not the caller's to return: %+v, linked %t", key, h, linked)
			}
			continue
		}
		p.giveBack(s.row.Name, h)
		count++
	}
	if count != r.Count {
		return fmt.Sprintf("%d keys could be returned", count)
	}
	return ""
}

func (p *promises) created(op *pb.CreateLink, r *pb.Result) string {
	_, key := SplitID(r.Key)
	if r.Key != LinkID(op.Domain, key) {
		return "another domain"
	}
	if r.Found {
		return p.changed(r, &op.Link.Url)
	}
	if r.Link.Url != op.Link.Url {
		return "another URL"
	}

	_, hadLink := p.names[r.Key]
	switch h := p.holderOf(key); {
	case !op.History.GetRestore() || op.Alias == "":
	case hadLink && p.mustBe(r.Key):
		return "the name has a link"
	case hadLink:
		if !op.History.Generated { // the admin says that people have chosen the key
			p.linked[key] = ""
		}
		p.links[r.Key] = proto.CloneOf(r.Link)
		return ""
	case h != nil && h.burned:
		return p.putBackSpent(op, r)
	}

	if hadLink {
		return "the name had a link before"
	}
	if of, ever := p.linked[key]; ever && (op.Alias == "" || of != "" && !p.lied[key]) {
		return "the key had a link in another domain"
	}
	if op.Alias != "" {
		for at, h := range p.keys {
			if at.key == key && !h.gone && p.d.m.HasLinks(at.space) {
				return fmt.Sprintf("the alias is a key that somebody has: %v %+v", at, *h)
			}
		}
		p.names[r.Key] = ""
		p.aliases = append(p.aliases, key)
	} else {
		space := spaceName(op.Keyspace)
		at := nameOfKey{space, key}

		// If a returned key is excluded, nobody else gets it, and its last holder may still bind it.
		h := p.keys[at]
		nobodyHasIt := h == nil || h.gone && !p.excluded[at]
		if nobodyHasIt && !p.mayBeOfLostLease(op, h) {
			return fmt.Sprintf("nobody has the key: %+v", h)
		}
		p.names[r.Key] = space
	}
	p.linked[key] = p.names[r.Key]
	p.links[r.Key] = proto.CloneOf(r.Link)
	return ""
}

// mayBeOfLostLease reports whether the receipt in op may come from a log entry that a disaster lost. The world also
// signs receipts for leases that never were, and nobody can tell the two apart. Such a receipt is older than the
// disaster, and its key has not been leased since it was burned. last is the key's last holder, or nil.
func (p *promises) mayBeOfLostLease(op *pb.CreateLink, last *holder) bool {
	state := check.Must(p.d.m.State())
	_, secret := receipts.OpenWithAny(op.Link.Owner, state.ReceiptSecret, state.EarlierReceiptSecrets, op.Receipt)
	isOlder := secret != nil && !bytes.Equal(secret, state.ReceiptSecret)
	return isOlder && (last == nil || last.burned || last.mayBeBurned)
}

// holderOf returns who has a key that can have a link, or nil.
func (p *promises) holderOf(key string) *holder {
	for at, h := range p.keys {
		if at.key == key && !h.gone && p.d.m.HasLinks(at.space) {
			return h
		}
	}
	return nil
}

// putBackSpent: a key that somebody got before a restore or a recovery may get its first link from
// an admin. Only an alias that people have chosen may have another one.
func (p *promises) putBackSpent(op *pb.CreateLink, r *pb.Result) string {
	_, key := SplitID(r.Key)
	if of, ever := p.linked[key]; ever && (of != "" || op.History.Generated) && !p.lied[key] {
		return "the key had a link in another domain"
	}

	p.names[r.Key] = ""
	p.linked[key] = ""
	p.links[r.Key] = proto.CloneOf(r.Link)
	return ""
}

// changed: the answer shows the link as it was promised to be.
func (p *promises) changed(r *pb.Result, url *string) string {
	was := p.links[r.Key]
	if was == nil {
		return "there is no such link"
	}
	if want := was.Url; url == nil && r.Link.Url != want || url != nil && r.Link.Url != *url {
		return fmt.Sprintf("the URL was %s", want)
	}
	p.links[r.Key] = proto.CloneOf(r.Link)
	return ""
}

func (p *promises) restored(op *pb.RestoreBackup, told *pb.Restored) string {
	links, ok := p.backups[sha256.Sum256(p.staged[op.Restore])]
	if !ok {
		return "no such backup was made"
	}
	least, most := 0, 0
	for key := range p.links {
		switch kept := links[key]; {
		case kept == nil && p.mustBe(key):
			least, most = least+1, most+1
		case kept == nil, kept.ExpiresAt != 0 && kept.ExpiresAt <= p.latest: // it may have been swept before the backup
			most++
		}
	}
	if told.Adopted || int(told.LinksLost) < least || int(told.LinksLost) > most {
		return fmt.Sprintf("%d to %d links are lost", least, most)
	}
	p.links = maps.Clone(links)
	p.restores++
	p.burn()
	return ""
}

func (p *promises) burn() {
	p.uncounted = true
	for _, h := range p.keys {
		h.burned = true
	}
}

// mayBurn notes a command that burns only some keys, without saying which.
func (p *promises) mayBurn() {
	for _, h := range p.keys {
		h.mayBeBurned = true
	}
}

// mustBe tells whether the link cannot have expired.
func (p *promises) mustBe(key string) bool {
	link := p.links[key]
	return link != nil && (link.ExpiresAt == 0 || link.ExpiresAt > p.latest)
}

// compare looks for each link, and at the counters.
func (p *promises) compare() string {
	sure := 0
	for key := range p.names {
		link, err := p.d.m.Link(key)
		must := p.mustBe(key)
		domain, _ := SplitID(key)
		switch {
		case must && (err != nil || link.Url != p.links[key].Url):
			return fmt.Sprintf("%s is %v, %v, and was promised to be %v", key, link, err, p.links[key])
		case p.links[key] == nil && err == nil:
			return fmt.Sprintf("%s is gone, and resolves: %v", key, link)
		case must && domain != "" && p.d.m.DomainSet().Get(domain) == nil:
			return fmt.Sprintf("%s has lost its domain", key)
		case must:
			sure++
		}
	}
	if got := int(p.d.m.tx.State.Links); got < sure || got > len(p.links) {
		return fmt.Sprintf("%d links are counted, there are %d to %d", got, sure, len(p.links))
	}
	if p.uncounted {
		return ""
	}
	byName := map[string][]length{}
	for _, s := range p.d.lengths() {
		byName[s.row.Name] = append(byName[s.row.Name], s)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		want, got := p.held[name], 0
		for _, s := range byName[name] {
			want += p.claims(s)
			got += int(s.row.Used - s.row.Returned)
		}
		tally := byName[name][0].row.Tally
		if got -= int(tally.GetExcluded() + tally.GetBlocked()); got != want {
			return fmt.Sprintf("%d keys of %s count as used, %d are", got, name, want)
		}
	}
	return ""
}

func (p *promises) claims(s length) int {
	c := p.claimed[s.row.Id]
	if c == nil {
		c = &claims{}
		p.claimed[s.row.Id] = c
	}
	if c.seen == nil {
		c.seen = map[uint64]bool{}
	}
	for _, key := range p.aliases[c.of:] {
		if pos, ok := s.perm.Position(key); ok && pos >= c.above && !c.seen[pos] && p.isClaimed(s, key) {
			c.seen[pos] = true
			c.count++
		}
	}
	c.of = len(p.aliases)
	return c.count
}

// length is one length of a key space.
type length struct {
	row  *pb.Keyspace
	perm *keyspace.Permutation
}

func (d *driver) lengths() (all []length) {
	for _, row := range check.Must(d.m.Keyspaces()) {
		perm, _, err := d.m.GrantSpace(row.Name, row.Id)
		check.NoError(d.t, err)
		all = append(all, length{row, perm})
	}
	return all
}

func TestPromisesRefuseLinksOfKeysThatOthersCanGet(t *testing.T) {
	p := newPromises(newDriver(t))
	p.keys[nameOfKey{wide, "return"}] = &holder{gone: true}
	p.keys[nameOfKey{wide, "leased"}] = &holder{}
	p.excluded[nameOfKey{wide, "hidden"}] = true

	for _, c := range []*pb.Command{taken(wide, "return"), taken(wide, "hidden"), putBackGenerated("leased")} {
		op := c.GetCreateLink()
		answer := &pb.Result{Key: op.TakenKey + op.Alias, Link: op.Link}
		check.NotEqual(t, p.created(op, answer), "")
	}
}

func TestPromisesTrustOnlyAReceiptThatADisasterMayHaveLost(t *testing.T) {
	d := newDriver(t)
	earlier := Receipt{}.Seal(nil, d.m.ReceiptSecret())
	d.ok(recovery())
	current := Receipt{}.Seal(nil, d.m.ReceiptSecret())

	for name, c := range map[string]struct {
		last    *holder
		receipt []byte
		isFault bool
	}{
		"an earlier receipt for a key that nobody had":     {nil, earlier, false},
		"an earlier receipt for a key returned before":     {&holder{gone: true, burned: true}, earlier, false},
		"an earlier receipt for a key returned since":      {&holder{gone: true}, earlier, true},
		"an earlier receipt for a key below a later floor": {&holder{gone: true, mayBeBurned: true}, earlier, false},
		"a current receipt for a key that nobody had":      {nil, current, true},
		"a current receipt for a key returned before":      {&holder{gone: true, burned: true}, current, true},
		"a forged receipt": {nil, []byte("forged"), true},
		"no receipt":       {nil, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPromises(d)
			if c.last != nil {
				p.keys[nameOfKey{digits, "1234"}] = c.last
			}
			op := linkByWriter("1234", c.receipt).GetCreateLink()

			fault := p.created(op, &pb.Result{Key: "1234", Link: op.Link})
			check.Equal(t, fault != "", c.isFault)
		})
	}
}

// A deleted link's key may also be an alias in another domain only if an admin has put the link back as an alias.
func TestPromisesShareOnlyAKeyThatCameBackAsAnAlias(t *testing.T) {
	for name, c := range map[string]struct {
		putBack *pb.Command
		next    *pb.Command
		isFault bool
	}{
		"an alias, then the same alias":        {putBack("abcdef"), alias("abcdef"), false},
		"an alias, then a taken key":           {putBack("abcdef"), taken(wide, "abcdef"), true},
		"a generated key, then the same alias": {putBackGenerated("abcdef"), alias("abcdef"), true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPromises(newDriver(t))
			p.names["abcdef"] = wide
			p.linked["abcdef"] = wide
			op := c.putBack.GetCreateLink()
			check.Equal(t, p.created(op, &pb.Result{Key: "abcdef", Link: op.Link}), "")

			op = inDomain("other.example", c.next).GetCreateLink()
			fault := p.created(op, &pb.Result{Key: LinkID(op.Domain, "abcdef"), Link: op.Link})
			check.Equal(t, fault == "the key had a link in another domain", c.isFault)
			check.Equal(t, fault != "", c.isFault)
		})
	}
}
