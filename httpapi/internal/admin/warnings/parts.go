package warnings

import (
	"cmp"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// explain returns the parts of a warning, from which [warning.complete] derives its message.
func explain(headline string, advice ...client.Advice) *client.WarningParts {
	return &client.WarningParts{Headline: headline, Advice: advice}
}

// say returns advice without a command. The text is a clause that begins with a word in lower case, not with a name.
func say(text string) client.Advice { return client.Advice{Text: text} }

// run is say with a command. A message may continue the text with "with 'COMMAND'".
func run(text, command string) client.Advice { return client.Advice{Text: text, Command: command} }

// complete returns a warning as the API has it. Its Command is the first one of the advice, unless the check has
// chosen another.
func (w warning) complete(showsCause bool) client.Warning {
	completed := w.Warning
	for _, advice := range w.Parts.Advice {
		completed.Command = cmp.Or(completed.Command, advice.Command)
	}

	parts := client.WarningParts{Headline: w.Parts.Headline, Cause: w.Parts.Cause}
	if showsCause {
		parts.Cause = cmp.Or(parts.Cause, w.cause)
	}

	var clauses []string
	for _, advice := range w.Parts.Advice {
		clause := advice.Text
		if advice.Command != "" && advice.Command != completed.Command {
			clause += " with '" + advice.Command + "'"
		}
		clauses = append(clauses, clause)

		advice.Text = strings.ToUpper(advice.Text[:1]) + advice.Text[1:] + "."
		parts.Advice = append(parts.Advice, advice)
	}

	completed.Message = parts.Headline
	if parts.Cause != "" {
		completed.Message += " (" + parts.Cause + ")"
	}
	completed.Message += ": " + strings.Join(clauses, "; ")
	completed.Parts = &parts
	return completed
}
