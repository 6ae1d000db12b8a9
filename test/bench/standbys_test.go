package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// standbysOf holds the connection strings of the standbys, by that of their primary.
var standbysOf = map[string][]string{}

// startPostgresTrio starts a primary and two standbys. A commit waits until one standby has synced it, so it
// is on two of three disks, like a link in kgs.
func startPostgresTrio(t *testing.T, c *credentials) (string, error) {
	access, err := newPgAccess(c)
	if err != nil {
		return "", err
	}

	at, err := startPostgres(t, access, 0)
	if err != nil {
		return "", err
	}
	for range 2 {
		standby, err := runPostgres(t, access, "pg_basebackup", "--dbname", at, "--write-recovery-conf", "--checkpoint", "fast")
		if err != nil {
			return "", err
		}
		standbysOf[at] = append(standbysOf[at], standby)
	}
	if err := pgExec(t.Context(), at, `ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'`, `SELECT pg_reload_conf()`); err != nil {
		return "", err
	}
	db, err := dialPostgres(t.Context(), at)
	if err != nil {
		return "", err
	}
	defer db.Close(t.Context())
	check.Until(t, time.Minute, func() (bool, string) {
		var n int
		err := db.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'`).Scan(&n)
		return n == 2, fmt.Sprintf("%d standbys in the quorum: %v", n, err)
	})

	if c != nil {
		return at, verifyProtectedPostgres(t.Context(), at)
	}
	return at, nil
}
