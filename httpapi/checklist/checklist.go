// Package checklist computes what an admin has left to do after a disaster: a recovery or a restore that may have
// lost writes. The restore, the recovery, 'kgs status' and the web UI all show this list.
//
// A step disappears when the cluster's state shows that it is done. Some steps leave no trace in the state. These stay
// on the list until the admin runs 'kgs keyspace confirm', which is the last step.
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

	"github.com/dustin/go-humanize/english"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// Confirm is the name of the last step.
const Confirm = "confirm"

// Facts are what the steps depend on.
type Facts struct {
	Disaster  *pb.Disaster // nil once it is confirmed; LostNodes has only those that are not back yet
	Keyspaces []Keyspace
	Webhooks  []string // the ids of those that a recovery has paused
	Join      string   // the cluster address of a member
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

// Steps returns the steps that are left, in their order.
func Steps(f Facts) []client.Step {
	steps := f.steps()

	afterConfirm := f.confirmed().steps()
	for i, step := range steps {
		isSame := func(s client.Step) bool { return s.Name == step.Name && s.Keyspace == step.Keyspace }
		steps[i].UntilConfirmed = !slices.ContainsFunc(afterConfirm, isSame)
	}
	return steps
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

type list []client.Step

func (l *list) add(name, keyspace, text, command string) {
	*l = append(*l, client.Step{Name: name, Text: text, Command: command, Keyspace: keyspace})
}

func (f Facts) steps() (l list) {
	if lost := f.Disaster.GetLostNodes(); len(lost) > 0 {
		l.add("rejoin", "", "On "+english.WordSeries(lost, "and")+", if the data is still there, run this before the node starts. "+
			"It sets aside any newer changes.", "kgs cluster rejoin --data-dir DIR")
		l.add("start_nodes", "", fmt.Sprintf("Start each such node, with an empty directory if its data is lost. "+
			"Unless its --initial-cluster lists %s, it needs --join %[1]s.", f.Join), "")
	}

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

// suspended returns the key spaces to resume, those with the shortest keys first. A retired one counts until the
// confirmation, because the lost writes may have used it again.
func (f Facts) suspended() (spaces []Keyspace, names []string) {
	byLength := func(a, b Keyspace) int { return cmp.Or(a.KeyLength-b.KeyLength, cmp.Compare(a.Name, b.Name)) }
	for _, k := range slices.SortedFunc(slices.Values(f.Keyspaces), byLength) {
		if k.IsSuspended && (!k.IsRetired || f.Disaster != nil) {
			spaces, names = append(spaces, k), append(names, k.Name)
		}
	}
	return spaces, names
}

// addKeys adds the steps that repeat the lost writes, and resume the suspended key spaces.
func (l *list) addKeys(f Facts) {
	suspended, names := f.suspended()
	if len(suspended) > 0 {
		l.add("stop_programs", "", "Stop every program that takes or holds keys of "+english.WordSeries(names, "and")+", pools included.", "")
	}
	if slices.ContainsFunc(f.Keyspaces, func(k Keyspace) bool { return k.RedemptionsLost }) {
		l.add("stop_shop", "", "Stop your shop, and every other program that redeems voucher codes.", "")
	}

	switch {
	case f.Disaster == nil: // the confirmation has declared these steps done
	case len(suspended) > 0, len(f.Keyspaces) > 1:
		l.add("create_keyspaces", "", "If this list lacks a key space, stop its programs, pools included, and create it with its original settings. "+
			"If kgs refuses it as an overlap, see 'kgs help keyspace confirm'. After a creation, go on with the new steps in 'kgs status'.", "kgs keyspace list --all")
		l.add("repeat_changes", "", "Before clients take keys, repeat the lost changes, above all exclusions, deletions and revocations. "+
			"Leave out --resume, because an old file lacks the newer keys.", "")
	default: // a plain shortener
		l.add("repeat_changes", "", "Before clients start, repeat lost changes, above all key spaces, exclusions, deletions and revocations.", "")
	}

	for _, k := range suspended {
		l.add("export_keys", k.Name, exportText(k), "")
		l.add("resume_keyspace", k.Name, "Resume "+k.Name+". Without a complete list, retire it instead, and move its users to a new key space "+
			"of ten billion keys or more, with an unrelated prefix.", shelltext.ResumeCommand(k.Name))
	}
}

// exportText says where the keys in use of a suspended key space can be found.
func exportText(k Keyspace) string {
	text := "Export all keys of " + k.Name + " that are in use to FILE now, also those that were only printed or sent out."
	switch {
	case k.HasCodes:
		text += " Include the files of all batches, and whatever went to a print shop or a mailing."
	case k.HasLinks:
		text += " First add any missing domain, and restore your newest exports of links. Then include the first column of 'kgs links export --csv'," +
			" the key of each link that the restore has refused, and the keys that your programs have stored."
	}
	return text
}

// addVouchers adds the steps after which spent codes stay spent.
func (l *list) addVouchers(f Facts) {
	for _, k := range f.Keyspaces {
		flag := "--keyspace " + shelltext.Word(k.Name)
		if k.RedemptionsLost {
			l.add("check_batches", k.Name, "Replace the batches of "+k.Name+" that this list lacks, and revoke those that nobody received. "+
				"Repeat lost refunds, revocations and changes of batches. Undo the redemptions whose success your shop never saw.", "kgs codes takes "+flag)
			l.add("allow_redemptions", k.Name, "Only now, let "+k.Name+" redeem again. Spent codes may work until the next step is done.",
				shelltext.KeyspaceCommand("update", k.Name, "--accept-lost-redemptions"))
		}
		if k.awaitsOrders() || k.HasCodes && f.Disaster != nil {
			l.add("redeem_again", k.Name, "Before the shop starts, write CODE,ORDER to FILE for each successful order of "+k.Name+" that was not refunded, "+
				"and redeem them again. Resume paused batches for this step.", "kgs codes redeem --from-file FILE "+flag)
		}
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
	for _, id := range f.Webhooks {
		l.add("resume_webhook", "", "Resume the webhook "+id+".", shelltext.Join("kgs", "webhooks", "resume", id))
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
