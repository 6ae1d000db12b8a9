// Package certs handles the certificates of a cluster: it verifies them, reloads
// their files, and has a small authority that signs them. It opens no connections;
// package cluster uses it to check peers.
//
// A node's certificate carries the URI kgs://node/ID as a subject alternative name. Nodes identify each other by
// that id, and ignore host names. So a node can move to another address, and a certificate that only names an
// address is not accepted as a node's.
//
// Do not share an authority between clusters: anybody who holds a node certificate from a cluster's authority can
// join that cluster under the certificate's id.
package certs
