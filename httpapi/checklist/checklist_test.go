package checklist

import (
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestSteps(t *testing.T) {
	links := Keyspace{Name: "default", KeyLength: 6, HasLinks: true}
	orders := Keyspace{Name: "orders", KeyLength: 8, IsSuspended: true}
	invoices := Keyspace{Name: "invoices", KeyLength: 9, IsSuspended: true}
	retired := Keyspace{Name: "old", IsSuspended: true, IsRetired: true}
	gifts := Keyspace{Name: "gifts", HasCodes: true}
	lostGifts := Keyspace{Name: "gifts", HasCodes: true, RedemptionsLost: true}
	paused := []Webhook{{ID: "a", IsPaused: true}}
	open := &pb.Disaster{}

	// A star marks the steps that the confirmation ends.
	for name, tt := range map[string]struct {
		facts Facts
		want  string
	}{
		"no disaster": {Facts{Keyspaces: []Keyspace{links, gifts, retired}, Webhooks: paused}, ""},
		"a shortener": {Facts{Disaster: open, Keyspaces: []Keyspace{links}}, "repeat_changes* back_up* confirm*"},
		"a new cluster": {
			Facts{Disaster: &pb.Disaster{LostTokens: true, LostWebhooks: true}, Keyspaces: []Keyspace{links}},
			"repeat_changes* create_tokens* create_webhooks* back_up* confirm*",
		},
		"a recovery": {
			Facts{Disaster: &pb.Disaster{LostNodes: []string{"n1"}}, Keyspaces: []Keyspace{links}, Webhooks: paused},
			"rejoin* start_nodes* repeat_changes* resume_webhook* back_up* confirm*",
		},
		"shorter keys come first": {
			Facts{Disaster: open, Keyspaces: []Keyspace{invoices, orders}},
			"stop_programs create_keyspaces* repeat_changes* export_keys:orders resume_keyspace:orders " +
				"export_keys:invoices resume_keyspace:invoices back_up* confirm*",
		},
		"a retired key space": {
			Facts{Disaster: open, Keyspaces: []Keyspace{retired}},
			"stop_programs* create_keyspaces* repeat_changes* export_keys:old* resume_keyspace:old* back_up* confirm*",
		},
		"confirmed too early": {
			Facts{Keyspaces: []Keyspace{orders, lostGifts}},
			"stop_programs stop_shop export_keys:orders resume_keyspace:orders " +
				"check_batches:gifts allow_redemptions:gifts redeem_again:gifts confirm",
		},
		"allowed after an early confirmation, or after a rejoin": {
			Facts{Keyspaces: []Keyspace{links, {Name: "gifts", HasCodes: true, RedeemAgain: true}}},
			"stop_shop* check_batches:gifts* redeem_again:gifts* confirm*",
		},
		"vouchers that were created again": {
			Facts{Disaster: open, Keyspaces: []Keyspace{links, gifts}},
			"stop_shop* create_keyspaces* repeat_changes* check_batches:gifts* redeem_again:gifts* back_up* confirm*",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			left, _ := Steps(tt.facts)
			for _, step := range left {
				word := strings.TrimSuffix(step.Name+":"+step.Keyspace, ":")
				if step.UntilConfirmed {
					word += "*"
				}
				got = append(got, word)
			}
			check.Equal(t, strings.Join(got, " "), tt.want)
		})
	}
}

// A restore pauses no webhook, and a key space that is created after it never stops redeeming.
func TestNoStepIsDoneThatNobodyDid(t *testing.T) {
	_, done := Steps(Facts{
		Disaster:  &pb.Disaster{},
		Keyspaces: []Keyspace{{Name: "gifts", HasCodes: true}},
		Webhooks:  []Webhook{{ID: "a"}},
	})

	var texts []string
	for _, step := range done {
		texts = append(texts, step.Text)
	}
	check.DeepEqual(t, texts, []string{"Redemptions of gifts are allowed.", "The webhook a is running."})
}

func TestStepsKeepTheirNumbers(t *testing.T) {
	f := Facts{
		Disaster: &pb.Disaster{LostNodes: []string{"n1", "n2"}},
		Keyspaces: []Keyspace{
			{Name: "orders", KeyLength: 6, IsSmall: true, IsSuspended: true},
			{Name: "invoices", KeyLength: 7, IsSmall: true, IsSuspended: true},
			{Name: "gifts", HasCodes: true, RedemptionsLost: true},
		},
		Webhooks: []Webhook{{ID: "a", IsPaused: true}},
	}
	first, _ := Steps(f)
	accepted := Keyspace{Name: "gifts", HasCodes: true, RedeemAgain: true}

	for _, tt := range []struct {
		act      func()
		wantDone []int
	}{
		{func() { f.Members = []string{"n1"} }, nil},
		{func() { f.Members = []string{"n1", "n2"} }, []int{1, 2}},
		{func() { f.Keyspaces[0].IsSuspended = false }, []int{1, 2, 7, 8}},
		{func() { f.Keyspaces[1].IsSuspended = false }, []int{1, 2, 7, 8, 9, 10}},
		{func() { f.Keyspaces[2] = accepted }, []int{1, 2, 7, 8, 9, 10, 12}},
		{func() { f.Webhooks[0].IsPaused = false }, []int{1, 2, 7, 8, 9, 10, 12, 14}},
	} {
		tt.act()
		left, done := Steps(f)

		check.Equal(t, len(left)+len(done), len(first))
		for _, step := range slices.Concat(left, done) {
			was := first[step.Number-1]
			check.Equal(t, step.Name+" "+step.Keyspace, was.Name+" "+was.Keyspace)
		}

		var numbers []int
		for _, step := range done {
			numbers = append(numbers, step.Number)
			check.Equal(t, step.Command, "")
		}
		check.DeepEqual(t, numbers, tt.wantDone)
	}
}
