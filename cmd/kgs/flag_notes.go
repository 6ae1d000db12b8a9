package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// tagFlags are the flags whose value is a tag, in any command.
var tagFlags = []string{"tag", "add-tag", "remove-tag"}

// noteMisreadFlags points out the flags that may not mean what their author thinks. They are no
// errors, because scripts may rely on their meaning.
func noteMisreadFlags(cmd *cobra.Command, _ []string) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if slices.Contains(tagFlags, flag.Name) {
			noteCommas(cmd, flag)
		}
	})
}

// noteCommas points out each tag with a comma, which the web UI and an import would split.
func noteCommas(cmd *cobra.Command, flag *pflag.Flag) {
	tags := []string{flag.Value.String()}
	advice := "this command takes only one"
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		tags = list.GetSlice()
		advice = "for several, repeat --" + flag.Name
	}

	for _, tag := range tags {
		if strings.Contains(tag, ",") {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: --%s %q is one tag with a comma; %s\n", flag.Name, tag, advice)
		}
	}
}
