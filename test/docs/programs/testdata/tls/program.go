package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func main() {
	ca, err := os.ReadFile("tls/ca.crt")
	if err != nil {
		log.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		log.Fatal("tls/ca.crt has no certificate")
	}

	token, err := os.ReadFile("shop.token")
	if err != nil {
		log.Fatal(err)
	}

	kgs, err := client.New(client.Config{
		Addrs: []string{"https://10.0.0.1:8080", "https://10.0.0.2:8080", "https://10.0.0.3:8080"},
		Token: strings.TrimSpace(string(token)),
		TLS:   &tls.Config{RootCAs: roots},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer kgs.Close()

	taken, err := kgs.Take(context.Background(), "orders", 1)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(taken.Keys[0])
}
