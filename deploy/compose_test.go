package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
)

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// loadCompose returns compose.yaml with the given variables, such as "A=b".
func loadCompose(t *testing.T, variables ...string) (*types.Project, error) {
	t.Helper()
	options, err := cli.NewProjectOptions([]string{"compose.yaml"}, cli.WithName("millrace"), cli.WithEnv(variables))
	if err != nil {
		t.Fatal(err)
	}
	return options.LoadProject(t.Context())
}

// composeProject returns compose.yaml with a password, and the defaults of its other variables.
func composeProject(t *testing.T) *types.Project {
	t.Helper()
	project, err := loadCompose(t, "MILLRACE_REQUIREPASS=secret")
	if err != nil {
		t.Fatal(err)
	}
	return project
}

func TestComposeHasNoDefaultPassword(t *testing.T) {
	for _, variables := range [][]string{nil, {"MILLRACE_REQUIREPASS="}} {
		if _, err := loadCompose(t, variables...); err == nil || !strings.Contains(err.Error(), "MILLRACE_REQUIREPASS") {
			t.Errorf("with %q: %v, want an error that names the variable", variables, err)
		}
	}
	settings := composeProject(t).Services["n1"].Environment
	for _, name := range []string{"MILLRACE_REQUIREPASS", "MILLRACE_CLUSTER_SECRET", "MILLRACE_SENTINEL_PASSWORD"} {
		if got := *settings[name]; got != "secret" {
			t.Errorf("%s is %q, want the password", name, got)
		}
	}
}

// "docker compose" can read compose.yaml, and each file that it names exists.
func TestCompose(t *testing.T) {
	project := composeProject(t)
	nodes := 0
	for name, service := range project.Services {
		for _, v := range service.Volumes {
			if _, err := os.Stat(v.Source); v.Type == "bind" && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if own := service.Environment["MILLRACE_CLUSTER_ADVERTISE"]; own != nil {
			nodes++
			if *own != name+":7379" {
				t.Errorf("%s is %s", name, *own)
			}
			for _, variable := range []string{"MILLRACE_SENTINEL_ADDR", "MILLRACE_SENTINEL_PASSWORD"} {
				if value := service.Environment[variable]; value == nil || *value == "" {
					t.Errorf("%s has no %s", name, variable)
				}
			}
		}
	}
	if nodes != 3 {
		t.Errorf("%d nodes", nodes)
	}
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("Prometheus' settings are not checked: ", err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"prometheus.yml": project.Configs["prometheus"].Content, "alerts.yml": read(t, "prometheus/alerts.yml")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	do(t, dir, "promtool", "check", "config", "prometheus.yml")
}

// Compose runs builds in parallel, and those of one tag collide. A service without a build would
// look for the tag on Docker Hub.
func TestComposeBuildsTheImageOnceAndNeverPullsIt(t *testing.T) {
	var builders []string
	for name, service := range composeProject(t).Services {
		if service.Image != "millrace" {
			continue
		}
		if service.Build != nil {
			builders = append(builders, name)
		}
		if service.PullPolicy != types.PullPolicyNever {
			t.Errorf("%s has the pull policy %q, want never", name, service.PullPolicy)
		}
	}
	if len(builders) != 1 {
		t.Errorf("the image is built by %v, want one service", builders)
	}
}

// Debian 12 has podman 4.3 and Docker 20.10, which reject later options such as --start-interval.
func TestDockerfileNeedsNoRecentBuilder(t *testing.T) {
	known := []string{"--from=", "--chown=", "--interval=", "--timeout=", "--start-period=", "--retries="}
	for _, option := range regexp.MustCompile(`--[a-z-]+=`).FindAllString(read(t, "image/Dockerfile"), -1) {
		if !slices.Contains(known, option) {
			t.Errorf("check that old builders accept %s", option)
		}
	}
}
