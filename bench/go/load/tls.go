package load

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
)

// TLS is mutual TLS from the PEM files that tlsCa, tlsCert and tlsKey name; nil without them.
func (c Command) TLS() (*tls.Config, error) {
	if c.Text("tlsCa") == "" {
		return nil, nil
	}
	certificate, err := tls.LoadX509KeyPair(c.Text("tlsCert"), c.Text("tlsKey"))
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(c.Text("tlsCa"))
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, errors.New("tlsCa holds no certificate")
	}
	return &tls.Config{
		Certificates: []tls.Certificate{certificate},
		RootCAs:      pool,
		ClientCAs:    pool,
		ClientAuth:   tls.RequireAndVerifyClientCert,
		MinVersion:   tls.VersionTLS12,
	}, nil
}
