package main

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster"
)

func newConfig() *cobra.Command {
	return newGroup("config", "Show the settings of a node", newConfigPrint())
}

func newConfigPrint() *cobra.Command {
	f := &serveFlags{}
	settings := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	f.register(settings)
	var as outputFormat
	cmd := &cobra.Command{
		Use:   "print [flags of 'kgs serve']",
		Short: "Show each setting that 'kgs serve' would use, and its source",
		Long: `Show the value and the source of each setting that 'kgs serve' would use with the same
flags, environment and file. The exit code is 1 if 'kgs serve' would refuse them.`,
		Example: `  kgs config print --config kgs.yaml`,
		Args:    wantArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, err := applySettings(settings)
			if err != nil {
				return err
			}
			for _, warning := range misspelledVariables(settings) {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", warning)
			}
			rows, refused := effective(f, settings, from)
			if err := as.output(cmd).print(rows, func(t *table) { settingsTable(t, rows) }); err != nil {
				return err
			}
			if refused == nil {
				_, _, refused = f.check()
			}
			if refused != nil {
				return fmt.Errorf("'kgs serve' would refuse this: %w", from.explain(refused))
			}
			return nil
		},
	}
	cmd.Flags().SortFlags = false
	cmd.Flags().AddFlagSet(settings)
	as.register(cmd.Flags())
	return cmd
}

// setting is a row of 'kgs config print'.
type setting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source string `json:"source"`
}

// effective returns all settings in the order of the help, including defaults that depend on other settings.
// refused is the error of 'kgs serve' for them.
func effective(f *serveFlags, flags *pflag.FlagSet, from sources) (rows []setting, refused error) {
	c, refused := f.cluster()
	derived := map[string]string{
		"buffer-max":        strconv.Itoa(c.BufferMax),
		"cluster-advertise": c.ClusterAdvertise,
		"http-advertise":    f.scheme() + f.httpAddr,
	}
	heartbeat := cmp.Or(c.Heartbeat, min(cluster.DefaultHeartbeat, cmp.Or(c.Election, cluster.DefaultHeartbeat)))
	adjusted := map[string]setting{ // a timeout with the default value follows the other one
		"heartbeat": {"heartbeat", heartbeat.String(), "adjusted to election"},
		"election":  {"election", cmp.Or(c.Election, max(cluster.DefaultHeartbeat, heartbeat)).String(), "adjusted to heartbeat"},
	}
	flags.VisitAll(func(flag *pflag.Flag) {
		row := setting{flag.Name, flagText(flag), from.of(flag.Name)}
		if value, ok := derived[flag.Name]; ok && from[flag.Name] == "" {
			row.Value = value
		}
		if used, ok := adjusted[flag.Name]; ok && used.Value != row.Value {
			row = used
		}
		row.Value = withoutPassword(row.Value)
		rows = append(rows, row)
	})
	return rows, refused
}

// password matches a URL up to the end of its password. The URL may be invalid, or lack its scheme.
var password = regexp.MustCompile(`^((?:\w+://)?[^:/]*:)[^/].*@`)

// withoutPassword replaces the password in a URL, and leaves any other text as it is.
func withoutPassword(value string) string {
	if u, err := url.Parse(value); err == nil && u.Host != "" {
		if u.User == nil {
			return value
		}
		return u.Redacted()
	}
	return password.ReplaceAllString(value, "${1}xxxxx@")
}

func settingsTable(t *table, rows []setting) {
	t.head("SETTING", "VALUE", "SOURCE")
	for _, r := range rows {
		t.row(r.Name, r.Value, r.Source)
	}
}
