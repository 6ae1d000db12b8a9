package main

import (
	"errors"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// listFilter has the filters of 'kgs links list' and 'kgs links export'.
type listFilter struct {
	client.LinkFilter
	tags []string
}

func (l *listFilter) register(f *remote.Flags, cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&l.tags, "tag", nil, "only links with this `TAG`; can be repeated")
	addFilterFlags(f, cmd, &l.LinkFilter)
}

func (l *listFilter) applyTo(query *client.LinkQuery) {
	query.Tags = new(slices.DeleteFunc(l.tags, func(tag string) bool { return tag == "" }))
	query.Text = l.Text
	query.Search = l.Search
	query.Title = l.Title
	query.Visited = l.Visited
	query.Owner = l.Owner
	query.NoOwner = l.NoOwner
	query.State = l.State
	query.CreatedSince = l.CreatedSince
	query.CreatedBefore = l.CreatedBefore
}

// valueFilters are the filter flags that take a value, and would ignore an empty one.
var valueFilters = []string{"tag", "query", "search", "owner", "state", "created-since", "created-before"}

// refuseEmptyFilters returns an error for a filter that probably comes from an unset variable.
func refuseEmptyFilters(cmd *cobra.Command, tags []string) error {
	for _, name := range valueFilters {
		flag := cmd.Flags().Lookup(name)
		if flag.Changed && flag.Value.String() == "" || name == "tag" && slices.Contains(tags, "") {
			return cli.UsageError(cmd, "--%s is empty", name)
		}
	}
	return nil
}

// addFilterFlags adds the filters that lists and bulk actions share. The command must have --tag.
func addFilterFlags(f *remote.Flags, cmd *cobra.Command, into *client.LinkFilter) {
	flags := cmd.Flags()
	flags.StringVar(&into.Text, "query", "", "only links whose key, URL, title or tags contain this text")
	flags.StringVar(&into.Search, "search", "", "like --query, but `WORDS` in any order, or a short URL")
	addRecipientFlags(cmd, &into.Title, &into.Visited)
	flags.StringVar(&into.Owner, "owner", "", "only links of this owner")
	flags.BoolVar(&into.NoOwner, "no-owner", false, "only links without an owner, such as those from before tokens were required")
	flags.StringVar(&into.State, "state", "", "only links in this `STATE`: active, scheduled, paused, expired or used_up")
	flags.Var((*timeFlag)(&into.CreatedSince), "created-since", "only links created at or after this `TIME`")
	flags.Var((*timeFlag)(&into.CreatedBefore), "created-before", "only links created before this `TIME`, such as 2027-01-31 (0:00 UTC) or 2027-01-31T12:00:00Z")

	cli.CompleteFlag(cmd, "state", cobra.FixedCompletions(linkStates, cobra.ShellCompDirectiveNoFileComp))
	cli.CompleteFlag(cmd, "tag", f.Complete(completeTags))
}

// addRecipientFlags adds the filters that 'kgs visits links' has too.
func addRecipientFlags(cmd *cobra.Command, title **string, visited **bool) {
	flags := cmd.Flags()
	flags.Var(titleFlag{title}, "title", "only links with exactly this `TITLE`")
	flags.VarPF(visitedFlag{visited}, "visited", "", "only links that a person has ever visited; --visited=false: the others").NoOptDefVal = "true"
}

// titleFlag is nil until it is set.
type titleFlag struct{ into **string }

func (f titleFlag) Type() string { return "string" }

func (f titleFlag) String() string {
	if *f.into == nil {
		return ""
	}
	return **f.into
}

func (f titleFlag) Set(text string) error {
	switch {
	case text == "":
		return errors.New("the title is empty")
	case *f.into != nil:
		return errors.New("want one title at a time")
	}
	*f.into = &text
	return nil
}

// visitedFlag is nil until it is set.
type visitedFlag struct{ into **bool }

func (f visitedFlag) Type() string     { return "bool" }
func (f visitedFlag) IsBoolFlag() bool { return true }
func (f visitedFlag) String() string   { return strconv.FormatBool(*f.into != nil && **f.into) }

func (f visitedFlag) Set(text string) error {
	visited, err := strconv.ParseBool(text)
	*f.into = &visited
	return err
}
