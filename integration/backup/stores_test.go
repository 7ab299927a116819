//go:build gate

package backup

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestArchiveInMinIO(t *testing.T) {
	suite.Heavy(t, suite.Trials, "needs a real store")
	addr := ports.Reserve(t)
	startStore(t, []string{"MINIO_ROOT_USER=" + os.Getenv("AWS_ACCESS_KEY_ID"), "MINIO_ROOT_PASSWORD=" + os.Getenv("AWS_SECRET_ACCESS_KEY"), "MINIO_UPDATE=off", "MINIO_BROWSER=off"},
		"minio", "server", "--address", addr, t.TempDir())
	playStore(t, addr, false)
}

func TestArchiveInSeaweedFS(t *testing.T) {
	suite.Heavy(t, suite.Trials, "needs a real store")
	addr := ports.Reserve(t)
	port := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return port
	}
	args := []string{"server", "-dir", t.TempDir(), "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-master.volumeSizeLimitMB", "64", "-volume.max", "100",
		"-master.telemetry=false", "-s3", "-s3.port", port(addr), "-s3.port.iceberg", "0"}
	for _, name := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, "-"+name, port(ports.Reserve(t)))
	}
	startStore(t, nil, "weed", args...)
	playStore(t, addr, true)
}

// startStore runs an object store server until the test ends.
func startStore(t *testing.T, env []string, program string, args ...string) {
	t.Helper()
	suite.Tool(t, program)
	var output strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), env...)
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Log(output.String()[max(0, output.Len()-3000):])
		}
	})
}

// playStore archives to a store, restores from it, and promotes a standby. If checksEarly is set, the node must warn about the store.
func playStore(t *testing.T, addr string, checksEarly bool) {
	client, err := minio.New(addr, &minio.Options{Creds: credentials.NewEnvAWS(), Region: "us-east-1"})
	if err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the store takes a file", func() bool {
		_ = client.MakeBucket(t.Context(), "bucket", minio.MakeBucketOptions{}) // it may exist
		_, err := client.PutObject(t.Context(), "bucket", "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		return err == nil
	})
	b := &bucket{endpoint: addr}
	p := node.NewServer(t, t.TempDir(), "--backup-to", b.at("probed"), "--backup-log", "yes")
	playArchiveSessions(t, b.at("millrace"))
	if warns := strings.Contains(p.Log(), "only when an upload starts"); warns != checksEarly {
		t.Errorf("the node warns of the store: %v, want %v\n%s", warns, checksEarly, p.Log())
	}
}
