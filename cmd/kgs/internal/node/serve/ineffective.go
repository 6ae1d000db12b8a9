package serve

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// ineffectiveSettings returns warnings about settings that have no effect without another setting, such as
// --backup-keep without --backup-dir.
//
// These warnings appear only in the log and in 'kgs config print', and not in the cluster's status. A warning in the
// status makes 'kgs status --check' fail. Earlier releases pass that check with such settings, so the check would start
// to fail after an upgrade.
func (f *nodeFlags) ineffectiveSettings(flags *pflag.FlagSet, from settings.Sources) (warnings []string) {
	backupDir, isBucket := f.backups.Dir()
	hasGroupRule := slices.ContainsFunc(f.signIn.Roles, func(rule string) bool { return strings.HasPrefix(strings.TrimSpace(rule), "group:") })

	for _, group := range []struct {
		names        []string
		lacksPartner bool
		why          string
	}{
		{
			names:        []string{"backup-interval", "backup-keep", "s3-endpoint", "s3-region"},
			lacksPartner: backupDir == "",
			why:          "without --backup-dir, this node writes no backups",
		},
		{
			names:        []string{"s3-endpoint", "s3-region"},
			lacksPartner: backupDir != "" && !isBucket,
			why:          "--backup-dir does not start with s3://, so the backups go to this node's own disk; for a bucket, write s3://BUCKET/PATH",
		},
		{
			names:        []string{"oidc-groups-claim", "oidc-scopes", "oidc-trust-email", "oidc-session-ttl"},
			lacksPartner: f.signIn.Issuer == "",
			why:          "without --oidc-issuer, nobody can sign in",
		},
		{
			names:        []string{"oidc-groups-claim"},
			lacksPartner: f.signIn.Issuer != "" && !hasGroupRule,
			why:          "--oidc-roles has no rule for a group, such as group:ops=admin",
		},
	} {
		var given []string
		for _, name := range group.names {
			value := settings.Text(flags.Lookup(name))
			if !from.IsDefault(name) && value != "" && value != "false" {
				given = append(given, from.Name(name))
			}
		}
		if !group.lacksPartner || len(given) == 0 {
			continue
		}

		verb := "has"
		if len(given) > 1 {
			verb = "have"
		}
		warnings = append(warnings, fmt.Sprintf("%s %s no effect: %v", display.Enumerate(given), verb, from.Explain(errors.New(group.why))))
	}

	return warnings
}
