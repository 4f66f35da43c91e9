// Package conformance_test runs the official conformance suite of the Kubernetes Gateway API, unmodified.
// system-tests/tests/gateway_api/conformance.rs prepares the cluster and passes the flags.
package conformance_test

import (
	"testing"

	"sigs.k8s.io/gateway-api/conformance"
)

func TestConformance(t *testing.T) {
	conformance.RunConformance(t)
}
