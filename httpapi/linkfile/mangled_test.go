package linkfile

import "testing"

// TestMangled: what spreadsheets make of short codes, and the short URL tells.
func TestMangled(t *testing.T) {
	for _, tt := range []struct{ code, shown string }{
		{"00123", "123"}, {"000", "0"}, {"-0012", "-12"}, {"00123", "123.0"},
		{"1e5", "1.00E+05"}, {"1e5", "100000"}, {"1e-5", "1.00E-05"}, {"12E44", "1,2E+45"}, {"123456789012", "1.23457E+11"}, {"12345678901234567", "12345678901234500"},
		{"true", "WAHR"}, {"False", "FAUX"}, {"-abc", "#NAME?"},
		{"DEC1", "1-Dec"}, {"march-2", "2-Mar"}, {"jan2027", "Jan-27"}, {"1-2", "2-Jan"}, {"1-2", "1. Feb"}, {"12-25", "25-Dec"}, {"2027-01", "Jan-27"}, {"2027-1-5", "2027-01-05"}, {"2027-1-5", "1/5/2027"}, {"1-2", "02.01.2027"},
	} {
		for _, path := range []string{"", "go/"} {
			if got := readAll(t, "key;url;short_url\n"+tt.shown+";https://a.test/;http://s.test/"+path+tt.code+"\n", Options{}); got != "https://a.test/ "+tt.code+"|||0\n" {
				t.Errorf("%s as %s: got %s, want %s",
					tt.code, tt.shown, got, "https://a.test/ "+tt.code+"|||0\n")
			}
		}
		if got := readAll(t, "shortUrl;longUrl;shortCode\nhttp://s.test/"+tt.code+";https://a.test/;"+tt.shown+"\n", Options{KeepCodes: true}); got != "https://a.test/ "+tt.code+"|||0\n" {
			t.Errorf("Shlink, %s as %s: got %s; want %s",
				tt.code, tt.shown, got, "https://a.test/ "+tt.code+"|||0\n")
		}
	}
	// Others were changed on purpose.
	for _, tt := range []struct{ code, now string }{
		{"old", "new"}, {"123", "124"}, {"00123", "124"}, {"2027-01", "2027-02"}, {"2027-01-05", "2027-01-06"}, {"1-2", "20-off"}, {"sale-1", "1-sale"}, {"may1", "june-1"}, {"abc", "my page"}, {"abc", ""},
	} {
		want := "https://a.test/ " + tt.now + "|||0\n"
		if tt.now == "" {
			want = "https://a.test/\n"
		}
		if got := readAll(t, "key,url,short_url\n"+tt.now+",https://a.test/,http://s.test/"+tt.code+"\n", Options{}); got != want {
			t.Errorf("%s, now %s: got %s; want %s", tt.code, tt.now, got, want)
		}
	}
}
