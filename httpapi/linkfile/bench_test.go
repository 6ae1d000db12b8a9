package linkfile

import (
	"fmt"
	"strings"
	"testing"
)

func BenchmarkRows(b *testing.B) {
	for name, row := range map[string]string{
		"urls": "https://shop.test/a/b/c?utm_id=%d\n", "csv": "https://shop.test/a/b/c?utm_id=%d,Shoes,new\n",
		"jsonl": `{"url":"https://shop.test/a/b/c?utm_id=%d","title":"Shoes"}` + "\n", "bitly": `{"long_url":"https://shop.test/a/b/c?utm_id=%d","link":"https://bit.ly/x"}` + "\n",
	} {
		b.Run(name, func(b *testing.B) {
			var file strings.Builder
			if name == "csv" {
				file.WriteString("url,title,tags\n")
			}
			for i := range b.N {
				fmt.Fprintf(&file, row, i)
			}
			b.ReportAllocs()
			b.ResetTimer()
			f, err := Open(strings.NewReader(file.String()), Options{})
			for err == nil {
				_, err = f.Next()
			}
		})
	}
}
