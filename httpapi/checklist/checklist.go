// Package checklist computes what an admin has left to do after a disaster: a recovery or a restore that may have
// lost writes. The restore, the recovery, 'kgs status' and the web UI all show this list.
//
// A step counts as done when the cluster's state shows that. It stays on the list, so that the other steps keep their
// numbers. Some steps leave no trace in the state. These stay open until the admin runs 'kgs keyspace confirm', which
// is the last step.
//
// The state does not record the list, so the numbers last only while its subjects stay. For example, a new key space
// gets its steps in the order below, which moves the later ones. After the confirmation, only what is left has a number.
//
// After a disaster, kgs no longer knows all keys that it has issued, so small key spaces stop issuing keys: they are
// suspended. To resume a key space, the admin exports all keys in use from the applications to a file. kgs reads the
// file, and excludes those keys so that it never issues them.
//
// The order of the steps matters:
//
//   - Programs that take keys must stop before the export. Otherwise a program could use a prefetched key that the file
//     lacks, and kgs could issue that key again.
//   - Lost key spaces must be created again before any key space resumes. Otherwise a resumed key space of 6 digits
//     could run out and grow to 7 digits. It could then repeat the keys that a lost key space of 7 digits had issued.
//   - The key space with the shortest keys resumes first. Suppose that key space A grew from 6 to 7 digits, but kgs
//     forgot that in the disaster. Only the file of A now shows which keys of 7 digits A issued. If key space B also
//     has 7 digits, B could repeat those keys. So B must wait until kgs has read the file of A, and has excluded those
//     keys from B too.
//   - Each key space resumes right after its own export, because the steps use the same file name for all exports.
package checklist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// Confirm is the name of the last step.
const Confirm = "confirm"

// Facts are what the steps depend on.
type Facts struct {
	Disaster  *pb.Disaster // nil once it is confirmed
	Members   []string     // the ids of the nodes that the cluster has now
	Keyspaces []Keyspace
	Webhooks  []Webhook // without those that an admin or a receiver has paused
	Join      string    // the cluster address of a member
}

// Webhook is the part of Facts about one webhook.
type Webhook struct {
	ID       string
	IsPaused bool // by a recovery
}

// Keyspace is the part of Facts about one key space.
type Keyspace struct {
	Name               string
	KeyLength          int // with prefix and check character
	IsSmall, IsRetired bool
	HasLinks, HasCodes bool

	IsSuspended, RedemptionsLost bool
	RedeemAgain                  bool // lost redemptions were accepted since the last confirmation
}

// awaitsOrders reports whether lost redemptions have yet to be repeated. That is possible only once they are accepted,
// so an earlier confirmation does not cover it.
func (k Keyspace) awaitsOrders() bool { return k.RedemptionsLost || k.RedeemAgain }

// Steps returns the steps that are left, and those that are done, each in their order.
func Steps(f Facts) (left, done []client.Step) {
	afterConfirm := f.confirmed().steps()

	for i, s := range f.steps() {
		s.Number = i + 1
		if s.isDone {
			done = append(done, s.summary())
			continue
		}

		isStillLeft := func(after step) bool { return after.Name == s.Name && after.Keyspace == s.Keyspace && !after.isDone }
		s.UntilConfirmed = !slices.ContainsFunc(afterConfirm, isStillLeft)
		left = append(left, s.Step)
	}
	return left, done
}

// confirmed returns the facts after 'kgs keyspace confirm'.
func (f Facts) confirmed() Facts {
	f.Disaster = nil
	f.Keyspaces = slices.Clone(f.Keyspaces)
	for i := range f.Keyspaces {
		f.Keyspaces[i].RedeemAgain = false
	}
	return f
}

type step struct {
	client.Step
	isDone bool
}

// summary returns the step with only its first sentence, and without its command.
func (s step) summary() client.Step {
	if first, _, hasMore := strings.Cut(s.Text, ". "); hasMore {
		s.Text = first + "."
	}
	s.Command = ""
	return s.Step
}

type list []step

// add adds an open step.
func (l *list) add(name, keyspace, text, command string) {
	l.addChecked(false, name, keyspace, text, command)
}

func (l *list) addChecked(isDone bool, name, keyspace, text, command string) {
	*l = append(*l, step{client.Step{Name: name, Text: text, Command: command, Keyspace: keyspace}, isDone})
}

func (f Facts) steps() (l list) {
	l.addNodes(f)
	l.addKeys(f)
	l.addVouchers(f)
	if f.Disaster != nil {
		l.addEnd(f)
	}
	if f.Disaster != nil || slices.ContainsFunc(f.Keyspaces, Keyspace.awaitsOrders) {
		l.addConfirm(f)
	}
	return l
}

// addNodes adds the steps that bring back the nodes that a recovery has removed.
func (l *list) addNodes(f Facts) {
	lost := f.Disaster.GetLostNodes()
	if len(lost) == 0 {
		return
	}

	missing := slices.DeleteFunc(slices.Clone(lost), func(id string) bool { return slices.Contains(f.Members, id) })
	areBack := len(missing) == 0
	if !areBack {
		lost = missing
	}

	l.addChecked(areBack, "rejoin", "", "Let "+english.WordSeries(lost, "and")+" rejoin. If the data of such a node is still there, "+
		"run this on its machine before it starts. It sets aside any newer changes.", "kgs cluster rejoin --data-dir DIR")
	l.addChecked(areBack, "start_nodes", "", fmt.Sprintf("Start each such node, with an empty directory if its data is lost. "+
		"Unless its --initial-cluster lists %s, it needs --join %[1]s.", f.Join), "")
}

// toResume returns the key spaces that are or were suspended, those with the shortest keys first. A disaster suspends
// every small one. A retired one counts until the confirmation, because the lost writes may have used it again.
func (f Facts) toResume() []Keyspace {
	spaces := slices.DeleteFunc(slices.Clone(f.Keyspaces), func(k Keyspace) bool {
		if f.Disaster != nil {
			return !k.IsSuspended && !k.IsSmall
		}
		return !k.IsSuspended || k.IsRetired
	})

	slices.SortFunc(spaces, func(a, b Keyspace) int { return cmp.Or(a.KeyLength-b.KeyLength, cmp.Compare(a.Name, b.Name)) })
	return spaces
}

// mayLackRedemptions reports whether a key space has steps for its vouchers.
func (f Facts) mayLackRedemptions(k Keyspace) bool {
	return k.awaitsOrders() || k.HasCodes && f.Disaster != nil
}

// addKeys adds the steps that repeat the lost writes, and resume the suspended key spaces.
func (l *list) addKeys(f Facts) {
	spaces := f.toResume()
	if len(spaces) > 0 {
		var names []string
		for _, k := range spaces {
			names = append(names, k.Name)
		}
		l.add("stop_programs", "", "Stop every program that takes or holds keys of "+english.WordSeries(names, "and")+", pools included.", "")
	}
	if slices.ContainsFunc(f.Keyspaces, f.mayLackRedemptions) {
		l.add("stop_shop", "", "Stop your shop, and every other program that redeems voucher codes.", "")
	}

	switch {
	case f.Disaster == nil: // the confirmation has declared these steps done
	case len(spaces) > 0, len(f.Keyspaces) > 1:
		l.add("create_keyspaces", "", "If this list lacks a key space, stop its programs, pools included, and create it with its original settings. "+
			"If kgs refuses it as an overlap, see 'kgs help keyspace confirm'. After a creation, go on with the new steps in 'kgs status'.", "kgs keyspace list --all")
		l.add("repeat_changes", "", "Before clients take keys, repeat the lost changes, above all exclusions, deletions and revocations. "+
			"Leave out --resume, because an old file lacks the newer keys.", "")
	default: // a plain shortener
		l.add("repeat_changes", "", "Before clients start, repeat lost changes, above all key spaces, exclusions, deletions and revocations.", "")
	}

	for _, k := range spaces {
		text, command := exportStep(k)
		l.addChecked(!k.IsSuspended, "export_keys", k.Name, text, command)
		l.addChecked(!k.IsSuspended, "resume_keyspace", k.Name, "Resume "+k.Name+". Without a complete list, retire it instead, and move its users to a new key space "+
			"of ten billion keys or more, with an unrelated prefix.", shelltext.ResumeCommand(k.Name))
	}
}

// exportStep says where the keys in use of a suspended key space can be found.
func exportStep(k Keyspace) (text, command string) {
	text = "Export all keys of " + k.Name + " that are in use to FILE now, also those that were only printed or sent out."
	switch {
	case k.HasCodes:
		text += " Include the files of all batches, and whatever went to a print shop or a mailing."
	case k.HasLinks:
		text += " First add any missing domain, and restore your newest exports of links. Then include the first column of this export," +
			" the key of each link that the restore has refused, and the keys that your programs have stored."
		command = "kgs links export --csv"
	}
	return text, command
}

// addVouchers adds the steps after which spent codes stay spent.
func (l *list) addVouchers(f Facts) {
	for _, k := range f.Keyspaces {
		if !f.mayLackRedemptions(k) {
			continue
		}

		flag := "--keyspace " + shelltext.Word(k.Name)
		l.add("check_batches", k.Name, "Replace the batches of "+k.Name+" that this list lacks, and revoke those that nobody received. "+
			"Repeat lost refunds, revocations and changes of batches. Undo the redemptions whose success your shop never saw.", "kgs codes takes "+flag)
		if k.awaitsOrders() {
			l.addChecked(!k.RedemptionsLost, "allow_redemptions", k.Name, "Only now, let "+k.Name+" redeem again. Spent codes may work until the next step is done.",
				shelltext.KeyspaceCommand("update", k.Name, "--accept-lost-redemptions"))
		} else { // it was created after the disaster, or the cluster's command set does not record the acceptance
			l.addChecked(true, "allow_redemptions", k.Name, "Redemptions of "+k.Name+" are allowed.", "")
		}
		l.add("redeem_again", k.Name, "Before the shop starts, write CODE,ORDER to FILE for each successful order of "+k.Name+" that was not refunded, "+
			"and redeem them again. Resume paused batches for this step.", "kgs codes redeem --from-file FILE "+flag)
	}
}

// addEnd adds the last steps of an unconfirmed disaster.
func (l *list) addEnd(f Facts) {
	if f.Disaster.LostTokens {
		l.add("create_tokens", "", "Create any tokens again, under their former names.", "")
	}
	if f.Disaster.LostWebhooks {
		l.add("create_webhooks", "", "Create any webhooks again.", "")
	}
	for _, hook := range f.Webhooks {
		switch {
		case hook.IsPaused:
			l.add("resume_webhook", "", "Resume the webhook "+hook.ID+".", shelltext.Join("kgs", "webhooks", "resume", hook.ID))
		case !f.Disaster.LostWebhooks: // the state does not show whether it was ever paused
			l.addChecked(true, "resume_webhook", "", "The webhook "+hook.ID+" is running.", "")
		}
	}
	l.add("back_up", "", "Take a backup.", "kgs snapshot save FILE")
}

func (l *list) addConfirm(f Facts) {
	confirm := "Confirm these steps."
	if slices.ContainsFunc(f.Keyspaces, func(k Keyspace) bool { return k.IsSmall || k.IsSuspended || k.HasCodes }) {
		confirm += " Only then start the programs again."
	}
	l.add(Confirm, "", confirm, "kgs keyspace confirm")
}
