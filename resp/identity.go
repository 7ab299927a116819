package resp

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/millrace-io/millrace/commands"
)

// identify records the client's identity from its TLS handshake or from the arguments of Dial. If Limits.CertifiedUsers is set, it
// authenticates the client as the user named in its certificate.
func (s *Session) identify(nc net.Conn) {
	switch nc := nc.(type) {
	case *tls.Conn:
		s.tls = true
		// VerifiedChains is empty unless the client's certificate was verified.
		if chains := nc.ConnectionState().VerifiedChains; len(chains) > 0 {
			s.certified = chains[0][0].Subject.CommonName
		}
	case *inProcessConn:
		s.certified, s.info.name = nc.certifiedName(), nc.clientName()
		if name := nc.tokenUser(); name != "" {
			s.info.user = s.server.node.Users().Certified(name) // nil, and not the default user, if it is missing or disabled
			return
		}
	}
	if s.certified == "" || !s.server.limits.Load().CertifiedUsers {
		return
	}
	if user := s.certifiedUser(); user != nil {
		s.info.user = user
		return
	}
	s.server.node.ACLLog().Note(commands.DeniedCertificate(s.certified, s.Info()), time.Now())
}

// certifiedUser returns the user named in the client's certificate, or nil.
func (s *Session) certifiedUser() *commands.User {
	if s.certified == "" || !s.server.limits.Load().CertifiedUsers {
		return nil
	}
	return s.server.node.Users().Certified(s.certified)
}
