package deploy

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"

	apps "k8s.io/api/apps/v1"
)

// The trials are end-to-end tests of the release artifacts. They run on this machine as root, with the programs that .ci/trials
// installs.

// needs skips the test if this machine cannot run it.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		t.Skip("needs root on Linux")
	}
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Skip(err)
		}
	}
}

// do runs a command and logs its output.
func do(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var said strings.Builder
	c := exec.CommandContext(t.Context(), name, args...)
	c.Dir = dir
	c.Stdout = io.MultiWriter(&said, os.Stdout)
	c.Stderr = c.Stdout
	if err := c.Run(); err != nil {
		t.Fatalf("%s %s: %v", name, strings.Join(args, " "), err)
	}
	return said.String()
}

func passed(t *testing.T, said string) {
	t.Helper()
	if !strings.Contains(said, "ALL PASSED") {
		t.Error("the trial did not finish")
	}
}

// isolated runs a script in its own network, PID and mount namespaces.
func isolated(t *testing.T, script string, args ...string) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("trials", script))
	if err != nil {
		t.Fatal(err)
	}
	passed(t, do(t, "", "unshare", append([]string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", path}, args...)...))
}

// The manual's Docker commands and the nodes of compose.yaml work in a real container engine.
func TestImage(t *testing.T) {
	needs(t, "unshare", "nsenter", "podman", "runc", "catatonit", "redis-cli")
	dir := t.TempDir()
	runBuildStage(t, filepath.Join(dir, "stage"))
	for name, service := range composeProject(t).Services {
		var variables strings.Builder
		for variable, value := range service.Environment {
			fmt.Fprintf(&variables, "%s=%s\n", variable, *value)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".env"), []byte(variables.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	isolated(t, "image.sh", dir)
}

// runBuildStage runs the Dockerfile's RUN instructions on this machine, so that no image has to be
// pulled. Their absolute paths are moved below stage.
func runBuildStage(t *testing.T, stage string) {
	for _, line := range regexp.MustCompile(`(?m)^RUN (.*)$`).FindAllStringSubmatch(read(t, "image/Dockerfile"), -1) {
		do(t, "..", "sh", "-c", strings.ReplaceAll(line[1], " /", " "+stage+"/"))
	}
}

// The pods run with the user, volumes, variables and arguments that the chart sets.
func TestPods(t *testing.T) {
	needs(t, "unshare", "ip", "redis-cli", "dnsmasq")
	dir := t.TempDir()
	do(t, "", "image/root", dir+"/image")
	for name, values := range map[string]string{
		"three":     "clusterSecret: old",
		"rotate1":   "clusterSecret: old, clusterSecretAlternate: new",
		"rotate2":   "clusterSecret: new, clusterSecretAlternate: old",
		"five":      "clusterSecret: new, replicas: 5",
		"recover":   "storage: {generation: 2}, restore: {enabled: true, claims: [data-orders-millrace-2]}",
		"recovered": "storage: {generation: 2}",
		"restore":   "storage: {generation: 3}, restore: {enabled: true, from: '-'}",
		"restored":  "storage: {generation: 3}",
	} {
		all := render(t, "{password: secret, settings: {addr: ':6400', replicas: 5, enable-debug-command: 'yes'}, "+values+"}")
		if err := os.WriteFile(filepath.Join(dir, name+".spec"), []byte(describePod(t, all)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	isolated(t, "pods.sh", dir)
}

// describePod returns the chart's pod in the format of trials/container.sh.
func describePod(t *testing.T, all rendered) string {
	var pod core.PodSpec
	if restore, ok := all["Pod orders-millrace-restore"].(*core.Pod); ok {
		pod = restore.Spec
	} else {
		pod = get[*apps.StatefulSet](t, all, "StatefulSet orders-millrace").Spec.Template.Spec
	}
	var b strings.Builder
	fmt.Fprintf(&b, "user %d:%d\n", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
	for _, line := range regexp.MustCompile(`(?m)^ENV (.*)$`).FindAllStringSubmatch(read(t, "image/Dockerfile"), -1) {
		fmt.Fprintln(&b, "env", line[1])
	}
	c, secret := pod.Containers[0], get[*core.Secret](t, all, "Secret orders-millrace")
	for _, v := range c.Env {
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			v.Value = string(secret.Data[v.ValueFrom.SecretKeyRef.Key])
		}
		fmt.Fprintf(&b, "env %s=%s\n", v.Name, v.Value)
	}
	for _, arg := range c.Args {
		fmt.Fprintln(&b, "arg", arg)
	}
	for _, m := range c.VolumeMounts {
		volume, mode := m.Name+"-$(POD_NAME)", "rw"
		for _, v := range pod.Volumes {
			if v.Name == m.Name && v.PersistentVolumeClaim != nil {
				volume = v.PersistentVolumeClaim.ClaimName
			}
		}
		if m.ReadOnly {
			mode = "ro"
		}
		fmt.Fprintln(&b, "mount", volume, m.MountPath, mode)
	}
	return b.String()
}

func TestChartOnAnAPIServer(t *testing.T) {
	needs(t, "unshare", "ip", "openssl", "etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm")
	isolated(t, "apiserver.sh", t.TempDir())
}
