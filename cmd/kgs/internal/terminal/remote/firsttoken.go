package remote

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// This file helps the admin of a new cluster to its first token, which the leader writes to a file shortly after the
// first election.

const (
	tokenPoll = 100 * time.Millisecond
	// firstTokenWait is how long the advice waits for a cluster that has just started to create its first token.
	firstTokenWait = 4 * time.Second
	// leastTimeout is what remains of --timeout if the token file appears at the last moment.
	leastTimeout = time.Second
)

// awaitTokenFile waits until the token file has content, if --timeout was given. The wait counts towards that timeout.
// Reading the file then reports whatever is wrong with it.
func (f *Flags) awaitTokenFile(cmd *cobra.Command) {
	if !f.timeoutGiven || f.tokenFile == "-" || !isUnwritten(f.tokenFile) {
		return
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), f.Timeout)
	defer cancel()

	began, isExplained := time.Now(), false
	for isUnwritten(f.tokenFile) && cancelable.Sleep(ctx, tokenPoll) {
		if !isExplained && time.Since(began) >= quietWait {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: still waiting for the token file %s; in a new cluster, only the first leader writes one\n",
				cmd.CommandPath(), settings.WithoutTokens(f.tokenFile))
			isExplained = true
		}
	}

	left := f.Timeout - time.Since(began).Truncate(time.Second)
	f.Timeout = max(left, min(f.Timeout, leastTimeout))
}

// isUnwritten reports whether a file is missing or empty.
func isUnwritten(path string) bool {
	info, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist) || err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// findTokenSource returns the advice for a command that was refused because it has no token.
func (f *Flags) findTokenSource(ctx context.Context) string {
	api, err := f.NewClient(2*ProbeTimeout, f.Addrs...) // the node may wait for a member that is down
	if err != nil {
		return tokenAdvice(client.TokenSource{})
	}
	defer api.Close()

	deadline := time.Now().Add(min(f.Timeout, firstTokenWait))
	for {
		source, err := api.TokenSource(ctx)
		mayWait := f.timeoutGiven && time.Now().Before(deadline)
		if err != nil || source.Holder != "" || !mayWait || !cancelable.Sleep(ctx, 2*tokenPoll) {
			return display.Printable(tokenAdvice(source))
		}
	}
}

// tokenAdvice says how to get a token from a source, which may be empty.
func tokenAdvice(source client.TokenSource) string {
	switch {
	case source.File != "" && canOpen(source.File) && isUnderSudo():
		return fmt.Sprintf("%s has an admin token: on its machine, add '--token-file %s' to this command, "+
			"or run 'export KGS_TOKEN=$(sudo cat %[2]s)' and then kgs without sudo", source.Holder, shelltext.Word(source.File))

	case source.File != "" && canOpen(source.File):
		return fmt.Sprintf("%s has an admin token: on its machine, run 'export KGS_TOKEN_FILE=%s', or give that file to --token-file",
			source.Holder, shelltext.Word(source.File))

	case source.File != "":
		// Under the systemd unit, only root can read a node's files.
		advice := fmt.Sprintf("%s has an admin token: on its machine, run 'export KGS_TOKEN=$(sudo cat %s)'",
			source.Holder, shelltext.Word(source.File))
		if source.Holder == source.Node {
			return advice
		}
		return advice + "; or " + recoverAdvice(source)

	case source.DataDir != "":
		return recoverAdvice(source)

	case source.Holder != "":
		return fmt.Sprintf("%s; %s has an admin token, and names its file if you run this command on its machine, without a proxy. "+
			"There, 'kgs token recover --data-dir DIR' also creates a new one", advice["unauthorized"], source.Holder)
	}
	return advice["unauthorized"] + "; an admin without one can run 'kgs token recover --data-dir DIR' on the machine of a node"
}

// recoverAdvice says how to get a new admin token from the node that has answered.
func recoverAdvice(source client.TokenSource) string {
	sudo := "sudo "
	if canOpen(source.DataDir) && !isUnderSudo() {
		sudo = ""
	}
	return fmt.Sprintf("to get a new admin token on the machine of %s, run 'export KGS_TOKEN=$(%skgs token recover --data-dir %s)'",
		source.Node, sudo, shelltext.Word(source.DataDir))
}

// isUnderSudo reports whether sudo has started this command. The user's shell, which runs the advice, then cannot open
// what this command can, and sudo drops the variables that the shell exports.
func isUnderSudo() bool { return os.Getenv("SUDO_USER") != "" }

// canOpen reports whether this user can read a file or a directory. It opens nothing else, because a node has chosen
// the path, and a pipe would block.
func canOpen(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() && !info.IsDir() {
		return false
	}

	file, err := os.Open(path)
	if err != nil {
		return false
	}
	file.Close()
	return true
}
