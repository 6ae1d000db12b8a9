package erasure

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// manifests returns the names of n1's manifests, which change with each erasure.
func (s *site) manifests() []string {
	return check.Must(filepath.Glob(filepath.Join(s.Dir("n1"), "state", "*", "MANIFEST-*")))
}

// countErasures lets some days pass, and returns how often n1 has erased.
func (s *site) countErasures(days int) (count int) {
	for range 2 * days {
		before := s.manifests()
		s.pass(day / 2)
		if s.manifests()[0] != before[0] {
			count++
		}
	}
	return count
}

func TestP17_OnlyAChangeCausesAnErasure(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		key := harness.MustCreate(t, s.leader(), harness.LinkTo("https://example.com/kept"))
		check.NoError(t, harness.Update(harness.Patient(t), s.leader(), &pb.UpdateLink{Key: key, Paused: new(true)}, nil).Err)
		check.Equal(t, s.countErasures(12), 0)
		check.Less(t, s.now().Sub(s.report("n1").ErasedUntil), time.Second)

		// Two deletions, a week apart, need two erasures.
		s.createAndDelete("first-secret")
		deleted := s.now()
		check.Equal(t, s.countErasures(7), 0)
		check.Less(t, s.report("n1").ErasedUntil.Sub(deleted).Abs(), time.Second)
		s.createAndDelete("second-secret")

		s.pass(day + 10*time.Minute)
		s.checkErased("first-secret")
		s.checkHeld("second-secret") // a week of the log stays
		check.Equal(t, s.countErasures(12), 1)
		s.checkErased("second-secret")
	})
}

func TestP17_ANodeErasesAtMostOnceADay(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		for range 8 {
			s.createAndDelete("secret")
			s.pass(day / 2)
		}

		// Restarts neither delay an erasure nor repeat one.
		s.pass(4*day + time.Hour)
		erased := s.report("n1").ErasedUntil
		s.Stop("n1")
		s.Restart("n1")
		time.Sleep(15 * time.Second)
		check.Equal(t, s.report("n1").ErasedUntil, erased)

		check.Equal(t, s.countErasures(10), 4)
		s.checkErased("secret")
	})
}

func TestP17_AStateFromAnotherNodeIsErasedAgain(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 3, harness.ManualSnapshots)
		s.TransferTo(t, "n1")
		s.createAndDelete("secret")

		// A View keeps n1 from erasing its files, while n3 erases its own.
		release := s.holdBackup("n1")
		s.pass(9 * day)
		check.DeepEqual(t, s.files("n3").Holding("secret"), nil)

		s.Stop("n3")
		harness.MustCreateMany(t, s.leader(), 5)
		for range 3 {
			harness.MustCreate(t, s.leader(), harness.LinkTo("https://example.com/"))
		}
		check.NoError(t, s.leader().Snapshot())
		s.Restart("n3")
		s.WaitEqual(t)
		check.Greater(t, len(s.files("n3").Holding("secret")), 0)

		time.Sleep(15 * time.Second)
		check.DeepEqual(t, s.files("n3").Holding("secret"), nil)
		release()
	})
}

func TestP17_AnOverdueNodeSaysWhy(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		s.createAndDelete("secret")
		release := s.holdBackup("n1")

		s.pass(8*day + day/2)
		check.True(t, s.report("n1").ErasureOverdue.IsZero(), "the node is not overdue on the first day")
		s.pass(day)
		check.False(t, s.report("n1").ErasureOverdue.IsZero(), "the node is not overdue")
		check.Contains(t, s.report("n1").ErasureProblem, "backup")

		release()
		s.pass(time.Hour)
		check.True(t, s.report("n1").ErasureOverdue.IsZero(), "the warning has ended")
		s.checkErased("secret")
	})
}

// The answer to an edit is a live row until the running cluster has had time to delete it.
func TestP17_AnswersFromBeforeADowntimeAreErased(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		key := harness.MustCreate(t, s.leader(), harness.LinkTo("https://example.com/secret"))
		edit := &pb.UpdateLink{Key: key, Title: new("title")}
		check.NoError(t, harness.Update(harness.Patient(t), s.leader(), edit, harness.Idem("edit")).Err)
		check.NoError(t, harness.Delete(harness.Patient(t), s.leader(), key).Err)

		s.Stop("n1")
		s.ahead.Add(int64(20 * day))
		s.Restart("n1")
		for range 5 {
			s.pass(time.Hour)
		}
		s.checkErased("secret")
	})
}

func TestP17_ALateEventOfAWebhookIsErased(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		hook, created := s.leader().PutWebhook(harness.Patient(t), &pb.PutWebhook{
			Id:        "hook",
			Create:    true,
			Url:       new("https://example.com/hook"),
			Types:     new(uint32(1 << pb.WebhookEvent_LINK_CREATED)),
			Interval:  new(time.Minute.Milliseconds()),
			BatchSize: new(uint32(10)),
			Secret:    make([]byte, 32),
		}, nil)
		check.NoError(t, created.Err)
		s.createAndDelete("secret")
		s.pass(10 * day)
		s.checkHeld("secret")

		check.NoError(t, s.leader().RecordDelivery(harness.Patient(t), &pb.RecordDelivery{Id: hook.Id, Head: hook.Head + 1}))
		s.pass(9 * day)
		s.checkErased("secret")
	})
}

func TestP17_ADamagedRecordOnlyCausesAnotherErasure(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		s.createAndDelete("secret")
		check.Equal(t, s.countErasures(9), 1)

		s.Stop("n1")
		check.NoError(t, os.WriteFile(filepath.Join(s.Dir("n1"), "erasure.json"), []byte("{"), 0o600))
		s.Restart("n1")
		time.Sleep(15 * time.Second)
		check.Less(t, s.now().Sub(s.report("n1").ErasedUntil), time.Second)
	})
}

// In the seeded histories, the erasure for another change would cover most of these.
func TestP17_EachKindOfChangeIsErased(t *testing.T) {
	const secret = "https://example.com/secret"
	edit := func(op *pb.UpdateLink, link *pb.Link) func(*site) {
		return func(s *site) {
			op.Key = harness.MustCreate(s.t, s.leader(), &pb.CreateLink{Link: link})
			check.NoError(s.t, harness.Update(harness.Patient(s.t), s.leader(), op, nil).Err)
		}
	}
	const plain = "https://example.com/"

	for name, change := range map[string]func(*site){
		"target":   edit(&pb.UpdateLink{Url: new(plain)}, &pb.Link{Url: secret}),
		"title":    edit(&pb.UpdateLink{Title: new("")}, &pb.Link{Url: plain, Title: secret}),
		"tags":     edit(&pb.UpdateLink{SetTags: true}, &pb.Link{Url: plain, Tags: []string{secret}}),
		"rules":    edit(&pb.UpdateLink{SetRules: true}, &pb.Link{Url: plain, Rules: []*pb.Rule{{Url: secret}}}),
		"password": edit(&pb.UpdateLink{PasswordHash: new("")}, &pb.Link{Url: plain, PasswordHash: secret}),

		"a restore discards the link": func(s *site) {
			backup := harness.MustBackup(s.t, s.leader())
			harness.MustCreate(s.t, s.leader(), harness.LinkTo(secret))
			harness.MustRestore(s.t, s.leader(), backup)
		},
		"a retry logs the deleted link again": func(s *site) {
			create := func() string {
				return harness.Create(harness.Patient(s.t), s.leader(), harness.LinkTo(secret), harness.Idem("key")).Key
			}
			key := create()
			check.NoError(s.t, harness.Delete(harness.Patient(s.t), s.leader(), key).Err)
			s.pass(day - time.Hour)
			check.Equal(s.t, create(), key)
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s := newSite(t, 1, nil)
				change(s)
				s.checkHeld(secret)

				s.pass(9 * day)
				s.checkErased(secret)
			})
		})
	}
}
