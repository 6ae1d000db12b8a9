package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

// passwordFlags say where the password of a link comes from. No flag contains it, because other
// users can see command lines, and shells save them.
type passwordFlags struct {
	ask, remove bool
	file        string
}

const maxPasswordFile = 1024 // bytes

func (p *passwordFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&p.ask, "ask-password", false, "ask on the terminal for a password that visitors must enter")
	cmd.Flags().StringVar(&p.file, "password-file", "", "`FILE` with a password that visitors must enter, or - for stdin")
}

// read returns the password, "" to remove it, or nil if no flag was given.
func (p *passwordFlags) read(cmd *cobra.Command) (*string, error) {
	var text string
	var err error
	switch fromFile := cmd.Flags().Changed("password-file"); {
	case p.ask && fromFile, p.remove && (p.ask || fromFile):
		return nil, cli.UsageError(cmd, "give only one of the flags for the password")
	case p.remove:
		return &text, nil
	case p.ask:
		text, err = askNewPassword(cmd)
	case fromFile:
		text, err = readPasswordFile(cmd, p.file)
	default:
		return nil, nil
	}

	if err == nil && text == "" { // an unset variable in a script must not leave the link open
		err = errors.New("the password is empty")
	}
	if err == nil && !utf8.ValidString(text) {
		err = errors.New("the password is not valid UTF-8")
	}
	return &text, cli.Local(err)
}

func readPasswordFile(cmd *cobra.Command, path string) (string, error) {
	text, err := cli.ReadText(cmd, path, maxPasswordFile)
	if err != nil {
		return "", fmt.Errorf("--password-file: %w", err)
	}

	text = strings.TrimRight(text, "\n")
	if strings.Contains(text, "\n") {
		return "", errors.New("--password-file: want one line of at most 128 characters")
	}
	if strings.ContainsRune(text, utf8.RuneError) { // the file ends within a character, or mixes encodings
		return "", errors.New("--password-file: a character is damaged: save the file as UTF-8")
	}
	return text, nil
}

func askNewPassword(cmd *cobra.Command) (string, error) {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return "", errors.New("--ask-password needs a terminal; --password-file - reads stdin")
	}

	first, err := readHidden(cmd, int(in.Fd()), "Password: ")
	if err != nil || first == "" {
		return "", err
	}

	second, err := readHidden(cmd, int(in.Fd()), "Repeat it: ")
	if err == nil && first != second {
		err = errors.New("the passwords differ")
	}
	return first, err
}

// readHidden reads a line without showing it. Ctrl-C ends the context but not the read, so it
// restores the terminal itself.
func readHidden(cmd *cobra.Command, fd int, prompt string) (string, error) {
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}

	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	defer fmt.Fprintln(cmd.ErrOrStderr())

	var line []byte
	done := make(chan struct{})
	go func() {
		defer close(done)
		line, err = term.ReadPassword(fd)
	}()
	select {
	case <-done:
		return string(line), err
	case <-cmd.Context().Done():
		return "", errors.Join(errors.New("interrupted"), term.Restore(fd, state))
	}
}
