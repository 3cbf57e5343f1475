package apexkv

// TLS and the login. Their files are read for each new connection.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"unicode/utf16"
)

// A login waits for the node to hash passwords. It may take this many stall timeouts.
const loginStalls = 3

// TLS names files in PEM form. They are read for each new connection.
type TLS struct {
	// CAFile has the authorities that sign the nodes' certificates. Default: APEX_TLS_CA, or the system's.
	CAFile string
	// CertFile and KeyFile are a client certificate, which can log in without a password.
	// Default: APEX_TLS_CERT and APEX_TLS_KEY.
	CertFile, KeyFile string
	// ServerName is the name in every node's certificate. Default: APEX_TLS_SERVER_NAME, or the dialled host.
	ServerName string
}

// Secret is text that neither fmt, JSON nor a logger shows.
type Secret string

// Format writes a placeholder.
func (Secret) Format(to fmt.State, _ rune) { _, _ = io.WriteString(to, "[hidden]") }

// MarshalText returns a placeholder.
func (Secret) MarshalText() ([]byte, error) { return []byte("[hidden]"), nil }

// readEnvironment fills in what the APEX_ variables say. Afterwards TLS is nil if it is off.
func (o *Options) readEnvironment() error {
	variable := os.Getenv
	if o.IgnoreEnvironment {
		variable = func(string) string { return "" }
	}
	o.User = cmp.Or(o.User, variable("APEX_USER"))
	switch {
	case o.Password != "" && o.PasswordFile != "":
		return badArgument("give Password or PasswordFile, not both")
	case o.TLS != nil && o.DisableTLS:
		return badArgument("give TLS or DisableTLS, not both")
	case o.Password == "" && o.PasswordFile == "":
		o.Password, o.PasswordFile = Secret(variable("APEX_PASSWORD")), variable("APEX_PASSWORD_FILE")
	}
	if o.User != "" && o.Password == "" && o.PasswordFile == "" {
		return badArgument("the user %s has no password; give a password file, or set APEX_PASSWORD_FILE or APEX_PASSWORD", o.User)
	}
	if o.DisableTLS {
		return nil
	}
	t := *cmp.Or(o.TLS, &TLS{})
	t.CAFile = cmp.Or(t.CAFile, variable("APEX_TLS_CA"))
	t.ServerName = cmp.Or(t.ServerName, variable("APEX_TLS_SERVER_NAME"))
	if t.CertFile == "" && t.KeyFile == "" {
		t.CertFile, t.KeyFile = variable("APEX_TLS_CERT"), variable("APEX_TLS_KEY")
	}
	if (t.CertFile == "") != (t.KeyFile == "") {
		return badArgument("a client certificate and its key go together; give both files")
	}
	isOff := slices.Contains([]string{"", "0", "off", "false"}, strings.ToLower(variable("APEX_TLS")))
	if o.TLS != nil || t != (TLS{}) || !isOff {
		o.TLS = &t
	}
	return nil
}

// login returns the user and the password, or nil without a password.
func (o *Options) login() ([]string, error) {
	password := string(o.Password)
	if o.PasswordFile != "" {
		content, err := readFile(o.PasswordFile, "BAD_ARGUMENT")
		if err != nil {
			return nil, err
		}
		if password = strings.TrimRight(string(content), "\r\n"); password == "" {
			return nil, badArgument("the password file %s is empty", o.PasswordFile)
		}
		if 4*strings.Count(password, "\x00") > len(password) {
			return nil, badArgument("the password file %s looks like UTF-32, or like UTF-16 without a BOM; save it as UTF-8", o.PasswordFile)
		}
	}
	if password == "" {
		return nil, nil
	}
	return []string{cmp.Or(o.User, "default"), password}, nil
}

// open returns a connection to a verified node, and the login to send. It closes with the context.
func (d *dialer) open(ctx context.Context, address string, o *Options) (net.Conn, []string, error) {
	login, err := o.login()
	var config *tls.Config
	if err == nil && o.TLS != nil {
		config, err = o.TLS.config(address)
	}
	if err != nil {
		return nil, nil, err
	}
	tcp, err := d.dial(ctx, address)
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { _ = tcp.Close() })
	if config == nil {
		return tcp, login, nil
	}
	secure := tls.Client(tcp, config)
	return secure, login, secure.Handshake()
}

func (t *TLS) config(address string) (*tls.Config, error) {
	host, _, _ := net.SplitHostPort(address)
	host, _, _ = strings.Cut(host, "%")
	config := &tls.Config{ServerName: cmp.Or(t.ServerName, host), MinVersion: tls.VersionTLS12}
	if t.CAFile != "" {
		pem, err := readFile(t.CAFile, "BAD_CERTIFICATE")
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, notApplied("BAD_CERTIFICATE", t.CAFile+" has no certificate in PEM form")
		}
	}
	if t.CertFile == "" {
		return config, nil
	}
	pair, err := t.keyPair()
	// Go would leave out a certificate whose authority the node does not name, and stay anonymous.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, err
}

func (t *TLS) keyPair() (pair tls.Certificate, err error) {
	cert, certErr := readFile(t.CertFile, "BAD_CERTIFICATE")
	key, keyErr := readFile(t.KeyFile, "BAD_CERTIFICATE")
	if err = cmp.Or(certErr, keyErr); err != nil {
		return pair, err
	}
	if bytes.Contains(key, []byte("-BEGIN ENCRYPTED")) || bytes.Contains(key, []byte("4,ENCRYPTED")) {
		return pair, notApplied("BAD_CERTIFICATE", t.KeyFile+" is encrypted; decrypt it with `openssl pkey`")
	}
	if pair, err = tls.X509KeyPair(cert, key); err != nil {
		return pair, notApplied("BAD_CERTIFICATE", fmt.Sprintf("%s and %s cannot be used (%v)", t.CertFile, t.KeyFile, err))
	}
	return pair, nil
}

func readFile(path, code string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, notApplied(code, fmt.Sprintf("%s cannot be read (%v)", path, errors.Unwrap(err)))
	}
	return asUTF8(content), nil
}

// asUTF8 removes a byte-order mark. It converts UTF-16 with such a mark, as Windows PowerShell writes it.
func asUTF8(content []byte) []byte {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(content) < 2 || len(content)%2 == 1 || order.Uint16(content) != 0xfeff {
			continue
		}
		var units []uint16
		for unit := range slices.Chunk(content[2:], 2) {
			units = append(units, order.Uint16(unit))
		}
		return []byte(string(utf16.Decode(units)))
	}
	return bytes.TrimPrefix(content, []byte("\ufeff"))
}

// causeOf says why a connection ended. An error of the network is UNAVAILABLE.
func causeOf(err error) *Error {
	var own *Error
	var alert *net.OpError
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return notApplied("TLS_FAILED", fmt.Sprintf("the node's certificate is not trusted (%v); check the authority and the server name", errors.Unwrap(err)))
	case errors.As(err, &alert) && alert.Op == "remote error":
		return notApplied("TLS_FAILED", fmt.Sprintf("the TLS handshake failed (%v); check the client's certificate", err))
	case strings.HasPrefix(err.Error(), "tls: "):
		return notApplied("TLS_FAILED", fmt.Sprintf("the TLS handshake failed (%v); does the node run with --tls?", err))
	case errors.Is(err, io.EOF):
		return notApplied("UNAVAILABLE", "the node closed the connection")
	}
	return notApplied("UNAVAILABLE", err.Error())
}
