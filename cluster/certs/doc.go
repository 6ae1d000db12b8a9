// Package certs handles the certificates of a cluster: it verifies them, reloads
// their files, and has a small authority that signs them. It opens no connections;
// package cluster uses it to check peers.
//
// A node's certificate carries the URI kgs://node/ID as a subject alternative
// name. Between nodes that id counts, and host names do not: a node may move to
// another address, and a certificate for the address alone makes nobody a node.
// An authority belongs to one cluster: the holder of a node certificate can join
// the cluster under that id.
package certs
