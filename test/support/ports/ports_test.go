package ports

import "testing"

func TestFreePortsAreConsecutiveAndGivenOnce(t *testing.T) {
	given := map[int]bool{}
	for range 100 { // without a reservation, some would nearly always overlap
		ports := Free(t, 3)
		for i, port := range ports {
			if given[port] || port != ports[0]+i {
				t.Fatalf("%v: port %d is out of order or was given before", ports, port)
			}
			given[port] = true
		}
	}
}
