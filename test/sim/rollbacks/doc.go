// Package rollbacks tests what jumps are for. Unlike the rest of the simulation, its nodes jump. It sets all disks
// of a cluster back, or starts many clusters from the same disks, in virtual time, and counts the keys that are
// issued twice.
//
// KGS_FORKS sets the number of forks from which TestRateOfRepeatedKeys measures.
package rollbacks
