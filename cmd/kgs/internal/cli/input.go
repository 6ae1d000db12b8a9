package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// errInterrupted ends a wait for input.
var errInterrupted = errors.New("interrupted")

// Open opens a file, or stdin as "-"; size is -1 when it is not known. A pipe or a terminal may block for any
// time, so their reads fail once the command is interrupted.
func Open(cmd *cobra.Command, path string) (in io.ReadCloser, size int64, err error) {
	open := func() (io.ReadCloser, error) { return io.NopCloser(cmd.InOrStdin()), nil }
	if path != "-" {
		open = func() (io.ReadCloser, error) { return os.Open(path) }
		info, err := os.Stat(path)
		switch {
		case err == nil && info.IsDir():
			return nil, 0, fmt.Errorf("%s is a directory", path)
		case err != nil || info.Mode().IsRegular():
			return openRegular(path)
		}
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(cmd.Context(), func() { w.CloseWithError(errInterrupted) })
	go func() {
		defer stop()
		source, err := open() // a named pipe blocks until it has a writer
		if err == nil {
			defer source.Close()
			_, err = io.Copy(w, source)
		}
		w.CloseWithError(err)
	}()
	return r, -1, nil
}

func openRegular(path string) (in io.ReadCloser, size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

// ReadFile returns the content of what Open opens.
func ReadFile(cmd *cobra.Command, path string) ([]byte, error) {
	in, _, err := Open(cmd, path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return io.ReadAll(in)
}

// ReadYes reads a line and reports whether it is y or yes. Ctrl-C ends ctx, but not a read from a terminal.
func ReadYes(ctx context.Context, r io.Reader) bool {
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(r).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case line := <-answer:
		return line == "y" || line == "yes"
	case <-ctx.Done():
		return false
	}
}
