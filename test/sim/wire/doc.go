// Package wire turns the requests of simulated clients into HTTP, and the answers into what package oracle judges. It
// also recognizes answers that are wrong in any state of a cluster. It sends nothing.
package wire
