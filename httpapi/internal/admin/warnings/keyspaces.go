package warnings

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

const (
	lowShare             = 0.25 // of all keys
	nearlyExhaustedShare = 0.1

	minForecast = 30 * day
	// minUse is how long a key space must be in use before its forecast counts. A large first take
	// makes it far too short.
	minUse = day
	// maxForecastGrowth is the factor by which a forecast that counts may have grown in a day.
	maxForecastGrowth = 1.1
)

func (l *List) checkKeyspaces(f Facts) {
	for _, space := range f.Keyspaces {
		if space.Codes != nil {
			l.redeemable = append(l.redeemable, space.Name)
		}

		// This holds for a retired key space too, because customers still have its voucher codes.
		if space.Codes.GetRedemptionsLost() {
			l.add(inKeyspaces, client.Warning{
				Name: redemptionsLost,
				Parts: explain("no code of "+space.Name+" can be redeemed",
					say("a recovery, a restore or the rejoin of a node that has served apart may have lost redemptions"),
					run("stop your shop, and do the steps that are left in their order", "kgs help keyspace update")),
				Keyspace:     space.Name,
				RequestsFail: true,
			})
		}
		if space.Suspension != 0 && !space.Retired {
			l.add(inKeyspaces, client.Warning{
				Name: keyspaceSuspended,
				Parts: explain("the key space "+space.Name+" is suspended after a disaster, and issues no keys",
					run("do the steps that are left in their order, and resume it only at its step", shelltext.ResumeCommand(space.Name))),
				Keyspace:     space.Name,
				RequestsFail: true,
			})
		}
		l.checkKeysLeft(space, f.now())
	}
}

// checkKeysLeft adds at most one warning: the more urgent one.
func (l *List) checkKeysLeft(space cluster.KeyspaceStats, now time.Time) {
	if space.Grows || space.Retired || space.Size == 0 {
		return
	}

	w := client.Warning{Keyspace: space.Name, RequestsFail: space.Left == 0}
	headline := fmt.Sprintf("the key space %s has %s of %s keys left", space.Name, humanize.Comma(int64(space.Left)), humanize.Comma(int64(space.Size)))

	switch share := float64(space.Left) / float64(space.Size); {
	case share < nearlyExhaustedShare:
		w.Name = keysNearlyExhausted
	case runsOutSoon(space, now):
		w.Name = keysNearlyExhausted
		headline += fmt.Sprintf(", enough for less than %d days", max(space.Exhausted/day+1, 2))
	case share <= lowShare:
		w.Name = keysLow
	default:
		return
	}

	move := "move its users to another key space"
	if space.Name != fsm.DefaultKeyspace { // which cannot be retired
		move += " and retire it"
	}

	if space.GrowthBlocked == "" {
		w.Parts = explain(headline, run("allow longer keys", shelltext.KeyspaceCommand("update", space.Name, "--grow=true")), say("or "+move))
	} else {
		w.Parts = explain(headline+", and cannot grow", say(move), run("see why it cannot grow", shelltext.KeyspaceCommand("stats", space.Name)))
	}
	if back := space.Comeback.Describe(now); back != "" {
		w.Parts.Advice = append(w.Parts.Advice, say(back))
	}
	l.add(inKeyspaces, w)
}

// runsOutSoon reports whether a forecast that deserves trust is too short.
func runsOutSoon(space cluster.KeyspaceStats, now time.Time) bool {
	if space.Exhausted == 0 || space.Exhausted >= minForecast {
		return false
	}

	consumed := space.Size - space.Left - space.Burned - space.Excluded
	return float64(consumed) >= space.Rate*minUse.Seconds() && !isForecastGrowing(space, now)
}

// isForecastGrowing reports whether a new key space still recovers from a large first take. The
// history shows yesterday's forecast only if it has all the use of the key space.
func isForecastGrowing(space cluster.KeyspaceStats, now time.Time) bool {
	// "Yesterday" is the start of the first period of the last 24 hours.
	yesterday := now
	var before, since float64
	for _, period := range space.History {
		start := time.UnixMilli(period.Start)
		if now.Sub(start) > day {
			before += float64(period.Keys)
			continue
		}

		since += float64(period.Keys)
		if start.Before(yesterday) {
			yesterday = start
		}
	}

	consumed := space.Issued + space.Lost + space.BlockedKeys + space.Aliases
	if before == 0 || before+since < float64(consumed) {
		return false
	}

	secondsOfUse := (before+since)/space.Rate - now.Sub(yesterday).Seconds()
	formerForecast := (float64(space.Left) + since) / before * secondsOfUse
	return space.Exhausted.Seconds() > maxForecastGrowth*formerForecast
}
