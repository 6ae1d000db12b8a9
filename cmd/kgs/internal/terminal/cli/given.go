package cli

import (
	"io"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// These lists name the flags that a user may give more than once, by type and by name. A flag whose value is a
// Collector may be repeated too. Repeating any other flag is an error.
//
// If a flag is repeated, pflag silently keeps only the last value. That is useful for a flag such as --format, which a
// script may override. But without the error, 'codes revoke --take A --take B' would revoke only B, and leave A valid.
var (
	// Counts and switches choose nothing, and lists keep all their values. A uint64 may be a floor or a version.
	repeatableTypes = []string{"bool", "boolfunc", "int", "uint", "float64", "duration", "stringSlice", "stringArray"}

	overridableFlags = []string{
		"token", "token-file", "ca", "s3-endpoint", "s3-region", // the connection
		"format", "tz", "order", "by", "advice", // the output
		"title", "ttl", "expires-at", "not-before", "uses", "max-links", // properties of what the command creates or changes
	}
)

// A Collector is the value of a flag that uses every occurrence of the flag.
type Collector interface {
	pflag.Value
	CollectsAll()
}

const settingsKey = "settings"

// AllowOverrides marks a command or a group whose flags are all settings, so that the last value of each
// counts: wrappers override the flags of a node or of a load by repeating them. It returns cmd.
func AllowOverrides(cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[settingsKey] = "true"
	return cmd
}

// checkGiven returns a usage error if the command would drop or change a value that args give to a flag. It
// sets no flag, and leaves other mistakes to cobra.
func checkGiven(cmd *cobra.Command, args []string) (refusal error) {
	for c := cmd; c != nil; c = c.Parent() {
		if c.Annotations[settingsKey] != "" {
			return nil
		}
	}

	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.AddFlagSet(cmd.Flags())
	flags.AddFlagSet(cmd.InheritedFlags())

	given := map[string]string{}
	_ = flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		earlier, isRepeated := given[flag.Name]
		given[flag.Name] = value
		if isRepeated && earlier != value && !isRepeatable(flag) {
			refusal = repeatError(cmd, flag)
		}
		if !utf8.ValidString(value) && !isPath(flag) {
			refusal = UsageError(cmd, "--%s is not valid UTF-8: convert it, for example with iconv", flag.Name)
		}
		return refusal
	})
	return refusal
}

func isRepeatable(flag *pflag.Flag) bool {
	_, collects := flag.Value.(Collector)
	return collects || slices.Contains(repeatableTypes, flag.Value.Type()) || slices.Contains(overridableFlags, flag.Name)
}

// isPath reports whether a flag names a file, whose name may be in any encoding.
func isPath(flag *pflag.Flag) bool {
	kind, _ := pflag.UnquoteUsage(flag)
	return kind == "FILE" || kind == "DIR"
}

func repeatError(cmd *cobra.Command, flag *pflag.Flag) error {
	advice := "leave one out, or run the command once for each"
	if kind, _ := pflag.UnquoteUsage(flag); kind == "FILE" {
		advice = "leave one out, or join the files"
	}
	return UsageError(cmd, "--%s can be given only once: %s", flag.Name, advice)
}
