package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/internal/tempfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// errInterrupted ends a wait for input.
var errInterrupted = errors.New("interrupted")

// Open opens a file, or stdin as "-"; size is -1 when it is not known. A pipe or a terminal may
// block for any time, so their reads fail once the command is interrupted.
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

// File is an input that can be read several times.
type File struct {
	*io.SectionReader
	io.Closer
}

// OpenFile is Open for a command that checks all of its input before the first write. It copies a pipe to a
// temporary file.
func OpenFile(cmd *cobra.Command, path string) (File, error) {
	in, size, err := Open(cmd, path)
	if err != nil {
		return File{}, err
	}
	if file, isRegular := in.(*os.File); isRegular {
		return File{io.NewSectionReader(file, 0, size), file}, nil
	}
	defer in.Close()

	const advice = "%w; set TMPDIR to a directory with room for the input, or name a file"
	copied, err := tempfile.New("kgs-input-")
	if err != nil {
		return File{}, fmt.Errorf(advice, err)
	}

	// Without the file's ReadFrom and the input's WriteTo, an error says which of the two has failed.
	size, err = io.Copy(io.NewOffsetWriter(copied, 0), struct{ io.Reader }{in})
	if failed, ok := errors.AsType[*os.PathError](err); ok && failed.Path == copied.Name() {
		err = fmt.Errorf(advice, err)
	}
	if err != nil {
		return File{}, errors.Join(err, copied.Close())
	}
	return File{io.NewSectionReader(copied, 0, size), copied}, nil
}

// FromStart returns a new reader of a whole file.
func FromStart(file *io.SectionReader) *io.SectionReader {
	return io.NewSectionReader(file, 0, file.Size())
}

// ReadText returns the decoded text of what Open opens. It refuses a file that exceeds the given number of bytes.
func ReadText(cmd *cobra.Command, path string, most int64) (string, error) {
	in, _, err := Open(cmd, path)
	if err != nil {
		return "", err
	}
	defer in.Close()

	data, err := textfile.ReadAtMost(in, path, most)
	if err != nil {
		return "", err
	}

	text, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(text), nil
}

// ReadSecret returns the text of a small file without the space around it. It refuses an empty
// file.
func ReadSecret(cmd *cobra.Command, path string) (string, error) {
	text, err := ReadText(cmd, path, 64<<10)
	text = strings.TrimSpace(text)
	if err == nil && text == "" {
		err = fmt.Errorf("%s is empty", path)
	}
	return text, err
}
