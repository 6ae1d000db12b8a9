package wire

import "testing"

func TestFault(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		sound  bool
	}{
		{200, `{"key":"abc"}`, true},
		{302, "", true},
		{404, `{"status":404,"code":"link_not_found"}`, true},
		{503, `{"status":503,"code":"outcome_unknown"}`, true},
		{500, `{"status":500,"code":"internal"}`, false},
		{500, `{"status":500,"code":"no_leader"}`, false},
		{503, `{"status":503}`, false},
		{502, "<html>", false},
		{404, "", false},
	} {
		if fault := (Answer{Heard: true, Status: c.status, Body: []byte(c.body)}).Fault(); (fault == "") != c.sound {
			t.Errorf("%d %s: got the fault %q, want a fault: %t", c.status, c.body, fault, !c.sound)
		}
	}
}
