package procs

import (
	"testing"
	"testing/fstest"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlySmallMachinesGetSpareProcs(t *testing.T) {
	for _, c := range []struct {
		name         string
		variable     string
		procs, cores int
		want         bool
	}{
		{"one core", "", 1, 1, true},
		{"two cores", "", 2, 2, true},
		{"many cores", "", 16, 16, false},
		{"a quota that Go has found", "", 2, 16, false},
		{"the operator's choice", "2", 2, 2, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("GOMAXPROCS", c.variable)
			check.Equal(t, needsSpare(c.procs, c.cores, fstest.MapFS{}), c.want)
		})
	}
}

func TestAQuotaKeepsTheDefault(t *testing.T) {
	const (
		unit     = "0::/system.slice/kgs.service\n"
		version1 = "3:cpuset:/other\n2:cpu,cpuacct:/docker/a:b\n0::/\n"
	)

	t.Setenv("GOMAXPROCS", "")
	for _, c := range []struct {
		name, groups, file, content string
		hasQuota                    bool
	}{
		{"container", "0::/\n", "cpu.max", "50000 100000\n", true},
		{"container without a quota", "0::/\n", "cpu.max", "max 100000\n", false},
		{"unit", unit, "system.slice/kgs.service/cpu.max", "150000 100000\n", true},
		{"parent", unit, "system.slice/cpu.max", "100000 100000\n", true},
		{"sibling", unit, "system.slice/other.service/cpu.max", "100000 100000\n", false},
		{"version 1", version1, "cpu/docker/a:b/cpu.cfs_quota_us", "50000\n", true},
		{"version 1 in a container", version1, "cpu/cpu.cfs_quota_us", "50000\n", true},
		{"version 1 without a quota", version1, "cpu/cpu.cfs_quota_us", "-1\n", false},
		{"group of another controller", version1, "cpu/other/cpu.cfs_quota_us", "50000\n", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := fstest.MapFS{
				"proc/self/cgroup":        {Data: []byte(c.groups)},
				"sys/fs/cgroup/" + c.file: {Data: []byte(c.content)},
			}
			check.Equal(t, needsSpare(2, 2, root), !c.hasQuota)
		})
	}
}
