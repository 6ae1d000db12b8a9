package importer

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// An existing file at --rejects may contain corrections, so an import neither removes nor overwrites it.
func TestImportKeepsOldRejects(t *testing.T) {
	const corrected = "reason,url\nline 1,http://corrected/\n"
	for name, tt := range map[string]struct {
		file, kept string // afterwards
		fault      func(int) string
		rows       string
		timeout    string
		code       int
	}{
		"no row is refused": {corrected, "", healthy, "http://a/\n", "1m0s", cli.ExitOK},
		"no node answers":   {corrected, "", func(int) string { return "503" }, "http://a/\n", "20s", cli.ExitServer},
		"a row is refused":  {"reason,url\nline 2: invalid_url: Bad URL,ftp://b/\n", corrected, healthy, "http://a/\nftp://b/\n", "1m0s", cli.ExitServer},
	} {
		t.Run(name, func(t *testing.T) {
			path := clitest.WriteFile(t, corrected)
			if err := os.WriteFile(path+".1", []byte("older"), 0o600); err != nil {
				t.Fatal(err)
			}
			got := kgs.Run(t, tt.rows, "links", "import", "-", "--rejects", path, "--timeout", tt.timeout, "--addr", newLinkAPI(t, tt.fault).url).Want(t, tt.code)
			if strings.Contains(got.Stderr, "no answer yet, retrying for "+tt.timeout) != (tt.fault(1) != "") {
				t.Errorf("got %q, want a note about retrying: %t", got.Stderr, tt.fault(1) != "")
			}
			file, _ := os.ReadFile(path)
			older, _ := os.ReadFile(path + ".1")
			kept, _ := os.ReadFile(path + ".2")
			if string(file) != tt.file || string(older) != "older" || string(kept) != tt.kept {
				t.Errorf(`%q, %q and %q; want %q, "older" and %q`,
					file, older, kept, tt.file, tt.kept)
			}
			if strings.Contains(got.Stderr, "is now in "+path+".2") != (tt.kept != "") {
				t.Errorf("got %q, want a note about %s.2: %t", got.Stderr, path, tt.kept != "")
			}
		})
	}
}

func TestImportRejectsIntoPipe(t *testing.T) {
	for rows, want := range map[string]string{"http://a/\n": "", "ftp://b/\n": "reason,url\nline 1: invalid_url: Bad URL,ftp://b/\n"} {
		path := filepath.Join(t.TempDir(), "pipe")
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Skip(err)
		}
		read := make(chan string, 1)
		go func() {
			data, _ := os.ReadFile(path)
			read <- string(data)
		}()
		code := cli.ExitOK
		if strings.Contains(rows, "ftp:") {
			code = cli.ExitServer
		}
		kgs.Run(t, rows, "links", "import", "-", "--rejects", path, "--addr", newLinkAPI(t, healthy).url).Want(t, code)
		if there, err := os.Lstat(path); err != nil || there.Mode()&os.ModeNamedPipe == 0 {
			t.Fatalf("the pipe is gone: %v, %v", there, err)
		}
		if got := <-read; got != want {
			t.Errorf("%q came, want %q", got, want)
		}
	}
}

// Refused rows are written to a file. An import of that file refuses them again until they are corrected.
func TestImportRejects(t *testing.T) {
	long := strings.Repeat("x", linkfile.MaxLine+1)
	const openQuote = `a quote is opened and not closed within 65536 bytes: a quote in a cell is doubled, as """"`
	for name, tt := range map[string]struct{ file, from, rejects, bad, good string }{
		"URLs": {"http://a/üüüüüüüüüü\nftp://b/\n", "", "reason,url\n" +
			"line 2: invalid_url: Bad URL,ftp://b/\n", "ftp://b/", "http://b/"},
		"JSON lines": {`{"url":"http://a/"}` + "\n" + `{"url":"ftp://b/","title":"B"}` + "\n{\"url\n{}\n", "",
			`{"reason":"line 2: invalid_url: Bad URL","url":"ftp://b/","title":"B"}` + "\n" +
				`{"reason":"line 3: not a JSON link: unexpected end of JSON input"}` + "\n{\"url\n" +
				`{"reason":"line 4: the row has no URL"}` + "\n{}\n", "ftp://b/", "http://b/"},
		"CSV": {"url,title\nhttp://a/,A\nftp://b/,\"B, \"\"b\"\"\n2\"\nhttp://c/\nhttp://d/,\"open\n", "", "reason,url,title\n" +
			"line 3: invalid_url: Bad URL,ftp://b/,\"B, \"\"b\"\"\n2\"\n" +
			"\"line 6: " + openQuote + "\",http://d/,\"open\n", "ftp://b/", "http://b/"},
		"yourls": {"k;http://a/;;;;\nl;ftp://b/;;;;\n", "yourls", "reason;keyword;url;title;timestamp;ip;clicks\n" +
			"line 2: invalid_url: Bad URL;l;ftp://b/;;;;\n", "ftp://b/", "http://b/"},
		"bitly JSON": {`{"links":[{"long_url":"ftp://b/","link":"https://bit.ly/b"}]}`, "",
			`{"reason":"line 1: invalid_url: Bad URL","long_url":"ftp://b/","link":"https://bit.ly/b"}` + "\n", "ftp://b/", "http://b/"},
		"long line": {"url\n" + long + "\n", "", "reason,url\nline 2: the line has more than 65536 bytes," + long + "\n", long, "http://b/"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLinkAPI(t, healthy)
			file, dir := clitest.WriteFile(t, tt.file), t.TempDir()
			keepCodes := fmt.Sprint("--keep-codes=", name == "yourls" || name == "bitly JSON")
			imports := func(file, rejects string) (clitest.Result, string) {
				rejects = filepath.Join(dir, rejects)
				got := kgs.Run(t, "", "links", "import", file, "--from", tt.from, keepCodes, "--rejects", rejects, "--addr", s.url)
				text, _ := os.ReadFile(rejects)
				if len(text) == 0 {
					return got.Want(t, cli.ExitOK), ""
				}
				return got.Want(t, cli.ExitServer), string(text)
			}
			got, rejected := imports(file, "1")
			if rejected != tt.rejects ||
				got.Code != cli.ExitServer ||
				!strings.Contains(got.Stderr, "correct "+filepath.Join(dir, "1")) {
				t.Errorf("%+v\nrejected %q\nwant     %q", got, rejected, tt.rejects)
			}
			if got, again := imports(filepath.Join(dir, "1"), "2"); got.Code != cli.ExitServer ||
				withoutLines(again) != withoutLines(tt.rejects) && tt.bad != long {
				t.Errorf("again %+v\nrejected %q\nwant     %q", got, again, tt.rejects)
			}
			want := "\thttp://b/\n"
			if got, again := imports(clitest.WriteFile(t, strings.ReplaceAll(rejected, tt.bad, tt.good)), "3"); !strings.Contains(got.Stdout, want) ||
				strings.Contains(again, tt.good) {
				t.Errorf("corrected %+v, want %q in got.Stdout and no %q in again\nrejected %q",
					got, want, tt.good, again)
			}
		})
	}
	t.Run("none", func(t *testing.T) {
		rejects := filepath.Join(t.TempDir(), "r")
		got := kgs.Run(t, "http://a/\n", "links", "import", "-", "--rejects", rejects, "--addr", newLinkAPI(t, healthy).url)
		if _, err := os.Stat(rejects); got.Code != cli.ExitOK || !os.IsNotExist(err) {
			t.Errorf("got %+v, %v; want Code = %v and os.IsNotExist(err) = true",
				got, err, cli.ExitOK)
		}
	})
	t.Run("many", func(t *testing.T) {
		rejects := filepath.Join(t.TempDir(), "r")
		got := kgs.Run(t, strings.Repeat("ftp://a/\n", maxShown+2), "links", "import", "-", "--rejects", rejects, "--addr", newLinkAPI(t, healthy).url).Want(t, cli.ExitServer)
		text, _ := os.ReadFile(rejects)
		if strings.Count(got.Stderr, "invalid_url") != maxShown ||
			strings.Count(string(text), "invalid_url") != maxShown+2 ||
			!strings.Contains(got.Stderr, "further refused rows are only in "+rejects) {
			t.Errorf("got %+v, want %d refused rows there, a pointer to the file, and %d rows in:\n%s",
				got, maxShown, maxShown+2, text)
		}
	})
	t.Run("the input", func(t *testing.T) {
		file := clitest.WriteFile(t, "http://a/\n")
		got := kgs.Run(t, "", "links", "import", file, "--rejects", file)
		if text, _ := os.ReadFile(file); got.Code != cli.ExitLocal || string(text) != "http://a/\n" {
			t.Errorf("got %+v, %q; want got.Code = %v and text = %q",
				got, text, cli.ExitLocal, "http://a/\n")
		}
	})
}

// withoutLines removes the line numbers from a file of rejects.
func withoutLines(text string) string {
	for i := range 10 {
		text = strings.ReplaceAll(text, fmt.Sprintf("line %d:", i), "line:")
	}
	return text
}

// --rejects must not truncate the file that is redirected to stdin.
func TestImportRejectsOntoStdin(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.csv")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	other := path + ".other"
	if !sameFile("-", file, path) ||
		sameFile("-", file, other) ||
		sameFile("-", strings.NewReader(""), path) ||
		!sameFile(path, file, path) ||
		sameFile(other, file, other) {
		t.Error("not told apart")
	}
}
