package deploy

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

// rendered holds the chart's objects, by kind and name.
type rendered map[string]runtime.Object

// renderFiles renders the chart as "helm install" does, and returns the text of each template.
func renderFiles(t *testing.T, values string) (map[string]string, error) {
	t.Helper()
	chart, err := loader.Load("helm/millrace")
	if err != nil {
		t.Fatal(err)
	}
	given, err := chartutil.ReadValues([]byte(values))
	if err != nil {
		t.Fatal(err)
	}
	release := chartutil.ReleaseOptions{Name: "orders", Namespace: "shop", Revision: 1, IsInstall: true}
	all, err := chartutil.ToRenderValues(chart, given, release, chartutil.DefaultCapabilities)
	if err != nil {
		t.Fatal(err)
	}
	return engine.Render(chart, all)
}

// render returns the chart's objects. A field that is unknown to the Kubernetes API types is an error.
func render(t *testing.T, values string) rendered {
	t.Helper()
	files, err := renderFiles(t, values)
	if err != nil {
		t.Fatal(err)
	}
	objects := rendered{}
	for name, text := range files {
		if !strings.HasSuffix(name, ".yaml") {
			continue
		}
		for _, doc := range strings.Split(text, "\n---\n") {
			if strings.TrimSpace(doc) != "" {
				objects.add(t, name, doc)
			}
		}
	}
	return objects
}

func (r rendered) add(t *testing.T, file, doc string) {
	t.Helper()
	var head struct {
		Kind     string
		Metadata struct{ Name string }
	}
	if err := yaml.Unmarshal([]byte(doc), &head); err != nil {
		t.Fatalf("%s: %v\n%s", file, err, doc)
	}
	kinds := map[string]runtime.Object{
		"StatefulSet": &apps.StatefulSet{}, "Service": &core.Service{}, "Secret": &core.Secret{}, "PodDisruptionBudget": &policy.PodDisruptionBudget{},
		"Pod": &core.Pod{}, "PersistentVolumeClaim": &core.PersistentVolumeClaim{},
	}
	object := kinds[head.Kind]
	if object == nil {
		t.Fatalf("%s: kind %q", file, head.Kind)
	}
	if err := yaml.UnmarshalStrict([]byte(doc), object); err != nil {
		t.Fatalf("%s: %v\n%s", file, err, doc)
	}
	r[head.Kind+" "+head.Metadata.Name] = object
}

func get[T runtime.Object](t *testing.T, r rendered, name string) T {
	t.Helper()
	object, ok := r[name].(T)
	if !ok {
		t.Fatalf("no %s in %v", name, r)
	}
	return object
}

func variables(c core.Container) map[string]core.EnvVar {
	out := map[string]core.EnvVar{}
	for _, v := range c.Env {
		out[v.Name] = v
	}
	return out
}

func TestChart(t *testing.T) {
	all := render(t, "settings: {stream-idmp-maxsize: 1000000, fsync: always}")
	set := get[*apps.StatefulSet](t, all, "StatefulSet orders-millrace")
	if *set.Spec.Replicas != 3 || set.Spec.ServiceName != "orders-millrace-nodes" || set.Spec.PodManagementPolicy != apps.ParallelPodManagement {
		t.Errorf("%+v", set.Spec)
	}
	nodes := get[*core.Service](t, all, "Service orders-millrace-nodes")
	if nodes.Spec.ClusterIP != core.ClusterIPNone || !nodes.Spec.PublishNotReadyAddresses {
		t.Errorf("%+v", nodes.Spec)
	}
	budget := get[*policy.PodDisruptionBudget](t, all, "PodDisruptionBudget orders-millrace")
	for name, selector := range map[string]map[string]string{
		"set": set.Spec.Selector.MatchLabels, "nodes": nodes.Spec.Selector, "budget": budget.Spec.Selector.MatchLabels,
		"clients": get[*core.Service](t, all, "Service orders-millrace").Spec.Selector,
	} {
		for label, want := range selector {
			if is := set.Spec.Template.Labels[label]; is != want {
				t.Errorf("%s selects %s=%s, the pods have %q", name, label, want, is)
			}
		}
	}

	if links := set.Spec.Template.Spec.EnableServiceLinks; links == nil || *links {
		t.Error("the services of the namespace add environment variables that the node would read as settings")
	}
	c := set.Spec.Template.Spec.Containers[0]
	vars := variables(c)
	for name, want := range map[string]string{
		"MILLRACE_JOIN":                "orders-millrace-0.orders-millrace-nodes:7379,orders-millrace-1.orders-millrace-nodes:7379,orders-millrace-2.orders-millrace-nodes:7379",
		"MILLRACE_CLUSTER_ADVERTISE":   "$(POD_NAME).orders-millrace-nodes:7379",
		"MILLRACE_STREAM_IDMP_MAXSIZE": "1000000",
		"MILLRACE_PARTITIONS":          "3",
	} {
		if vars[name].Value != want {
			t.Errorf("%s is %q, want %q", name, vars[name].Value, want)
		}
	}
	// A node recognizes itself in the join list only if its own address appears there verbatim.
	for i, addr := range strings.Split(vars["MILLRACE_JOIN"].Value, ",") {
		own := strings.ReplaceAll(vars["MILLRACE_CLUSTER_ADVERTISE"].Value, "$(POD_NAME)", fmt.Sprintf("%s-%d", set.Name, i))
		if _, _, err := net.SplitHostPort(addr); err != nil || addr != own {
			t.Errorf("node %d is %s, and %s in join: %v", i, own, addr, err)
		}
	}
	ports := map[string]bool{}
	for _, p := range c.Ports {
		ports[p.Name] = true
	}
	for _, probe := range []*core.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
		if !ports[probe.HTTPGet.Port.StrVal] {
			t.Errorf("a probe asks port %v", probe.HTTPGet.Port)
		}
	}
	secret := get[*core.Secret](t, all, "Secret orders-millrace")
	for _, v := range vars {
		if v.ValueFrom == nil || v.ValueFrom.SecretKeyRef == nil || v.ValueFrom.SecretKeyRef.Optional != nil {
			continue
		}
		if ref := v.ValueFrom.SecretKeyRef; ref.Name != secret.Name || len(secret.Data[ref.Key]) != 32 {
			t.Errorf("%s is from key %s of %s, which has %d bytes", v.Name, ref.Key, ref.Name, len(secret.Data[ref.Key]))
		}
	}
}

func TestChartRestoresIntoTheVolumeOfTheFirstNode(t *testing.T) {
	set := get[*apps.StatefulSet](t, render(t, "storage: {generation: 3}"), "StatefulSet orders-millrace")
	dir := variables(set.Spec.Template.Spec.Containers[0])["MILLRACE_DIR"].Value
	for source, want := range map[string]string{
		"claims: [data-a-1, data2-a-2]":                   "recover --dir=/old/data-a-1 --dir=/old/data2-a-2/node --to=" + dir,
		"from: 's3://b/p', args: [--at=5m], secret: keys": "restore s3://b/p --dir=" + dir + " --at=5m",
	} {
		all := render(t, "{storage: {generation: 3}, restore: {enabled: true, "+source+"}}")
		claim := get[*core.PersistentVolumeClaim](t, all, "PersistentVolumeClaim "+set.Spec.VolumeClaimTemplates[0].Name+"-orders-millrace-0")
		pod := get[*core.Pod](t, all, "Pod orders-millrace-restore").Spec
		if got := strings.Join(pod.Containers[0].Args, " "); got != want || pod.Volumes[0].PersistentVolumeClaim.ClaimName != claim.Name {
			t.Errorf("%s: runs %q on %v", source, got, pod.Volumes[0])
		}
	}
}

// render has no cluster access, like helm template and Argo CD.
func TestChartIsSafeWithoutClusterAccess(t *testing.T) {
	for values, want := range map[string]string{
		"":                         "",
		"storage: {generation: 2}": "yes",
		"{storage: {generation: 2}, settings: {require-data: 'no'}}": "no",
	} {
		pod := get[*apps.StatefulSet](t, render(t, values), "StatefulSet orders-millrace").Spec.Template.Spec
		if got := variables(pod.Containers[0])["MILLRACE_REQUIRE_DATA"].Value; got != want {
			t.Errorf("%s: require-data is %q, want %q", values, got, want)
		}
	}
	for values, want := range map[string]bool{"": true, "password: a": true, "{password: a, clusterSecret: b}": false} {
		if got := get[*core.Secret](t, render(t, values), "Secret orders-millrace").Immutable != nil; got != want {
			t.Errorf("%s: the Secret is immutable: %t, want %t", values, got, want)
		}
	}
}

// YAML reads an unquoted secret as a number or a boolean, which changes its text.
func TestChartRejectsUnquotedSecrets(t *testing.T) {
	const restore = "storage: {generation: 2}, restore: {enabled: true, from: '-'}"
	for _, c := range []struct{ values, name, key string }{
		{"password: 20270103", "password", "password"},
		{"password: 0", "password", "password"},
		{"password: no", "password", "password"},
		{"password: 20270103, " + restore, "password", "password"},
		{"clusterSecret: 20270103", "clusterSecret", "cluster-secret"},
		{"clusterSecretAlternate: 12.50", "clusterSecretAlternate", "cluster-secret-alternate"},
		{"sentinel: {enabled: true, password: 20270103}", "sentinel.password", "sentinel-password"},
	} {
		_, err := renderFiles(t, "{"+c.values+"}")
		if err == nil {
			t.Errorf("%s is accepted", c.values)
			continue
		}
		for _, want := range []string{c.name + " must be a string", "new cluster", "running cluster", "{.data." + c.key + "}"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: the error lacks %q: %v", c.values, want, err)
			}
		}
		if strings.Contains(err.Error(), "0270103") {
			t.Errorf("the error reveals the secret: %v", err)
		}
	}
}

func TestChartKeepsQuotedSecrets(t *testing.T) {
	for values, want := range map[string]string{
		"{password: '20270103'}":                                      "20270103",
		"{password: '2.0270103e+07'}":                                 "2.0270103e+07",
		"{password: a, clusterSecret: null, sentinel: {password: 1}}": "a",
	} {
		if got := get[*core.Secret](t, render(t, values), "Secret orders-millrace").Data["password"]; string(got) != want {
			t.Errorf("%s: the Secret holds %q, want %q", values, got, want)
		}
	}
}

func TestChartWithSecretsOfItsOwn(t *testing.T) {
	all := render(t, "{replicas: 1, existingSecret: vault, storage: {className: fast}, imagePullSecrets: [{name: registry}], tolerations: [{operator: Exists}]}")
	for name := range all {
		if strings.HasPrefix(name, "Secret") {
			t.Errorf("there is %s", name)
		}
	}
	set := get[*apps.StatefulSet](t, all, "StatefulSet orders-millrace")
	if ref := variables(set.Spec.Template.Spec.Containers[0])["MILLRACE_REQUIREPASS"].ValueFrom.SecretKeyRef; ref.Name != "vault" {
		t.Errorf("%+v", ref)
	}
	if class := set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName; class == nil || *class != "fast" {
		t.Errorf("%v", class)
	}
	given := get[*core.Secret](t, render(t, `{password: "a: b\"", clusterSecret: "12"}`), "Secret orders-millrace")
	if string(given.Data["password"]) != `a: b"` || string(given.Data["cluster-secret"]) != "12" {
		t.Errorf("%s", given.Data)
	}
}

func TestChartWithSentinel(t *testing.T) {
	// "helm upgrade --reuse-values" from an older chart has no sentinel values.
	for _, values := range []string{"", "sentinel: null"} {
		text, err := yaml.Marshal(render(t, values))
		if err != nil || strings.Contains(strings.ToLower(string(text)), "sentinel") {
			t.Errorf("Sentinel is not disabled with %q: %v\n%s", values, err, text)
		}
	}
	all := render(t, "sentinel: {enabled: true, name: jobs}")
	c := get[*apps.StatefulSet](t, all, "StatefulSet orders-millrace").Spec.Template.Spec.Containers[0]
	vars := variables(c)
	port := c.Ports[len(c.Ports)-1]
	for name, want := range map[string]string{
		"MILLRACE_SENTINEL_ADDR":    fmt.Sprint(":", port.ContainerPort),
		"MILLRACE_SENTINEL_NAME":    "jobs",
		"MILLRACE_CLIENT_ADVERTISE": "$(POD_NAME).orders-millrace-nodes.shop.svc:6379",
	} {
		if vars[name].Value != want {
			t.Errorf("%s is %q, want %q", name, vars[name].Value, want)
		}
	}
	for _, name := range []string{"Service orders-millrace", "Service orders-millrace-nodes"} {
		ports := get[*core.Service](t, all, name).Spec.Ports
		if last := ports[len(ports)-1]; last.Port != 26379 || last.TargetPort.StrVal != port.Name {
			t.Errorf("%s has the ports %v", name, ports)
		}
	}
	ref := vars["MILLRACE_SENTINEL_PASSWORD"].ValueFrom.SecretKeyRef
	if generated := get[*core.Secret](t, all, "Secret "+ref.Name).Data[ref.Key]; len(generated) != 32 {
		t.Errorf("the generated password is %q", generated)
	}
	all = render(t, "sentinel: {enabled: true, password: mine}")
	if given := get[*core.Secret](t, all, "Secret "+ref.Name).Data[ref.Key]; string(given) != "mine" {
		t.Errorf("the given password became %q", given)
	}
}

func TestChartWithReadTokens(t *testing.T) {
	variablesWith := func(values string) map[string]core.EnvVar {
		return variables(get[*apps.StatefulSet](t, render(t, values), "StatefulSet orders-millrace").Spec.Template.Spec.Containers[0])
	}
	if v, found := variablesWith("")["MILLRACE_HTTP_TOKEN_KEY"]; found {
		t.Errorf("tokens are enabled by default: %v", v)
	}
	vars := variablesWith("tokenSecret: chat")
	for name, key := range map[string]string{
		"MILLRACE_HTTP_TOKEN_KEY":           "http-token-key",
		"MILLRACE_HTTP_TOKEN_KEY_ALTERNATE": "http-token-key-alternate",
	} {
		if vars[name].ValueFrom == nil {
			t.Fatalf("%s is not from a Secret", name)
		}
		ref := vars[name].ValueFrom.SecretKeyRef
		if optional := ref.Optional != nil && *ref.Optional; ref.Name != "chat" || ref.Key != key || optional != strings.HasSuffix(key, "alternate") {
			t.Errorf("%s is from %v", name, ref)
		}
	}
}

// Every setting that the chart or the image refers to exists in Millrace.
func TestVariablesAreSettings(t *testing.T) {
	known := read(t, "../docs/reference/settings.md")
	for _, file := range []string{"helm/millrace/templates/statefulset.yaml", "image/Dockerfile", "compose.yaml"} {
		for _, name := range regexp.MustCompile(`MILLRACE_[A-Z_]+[A-Z]`).FindAllString(read(t, file), -1) {
			if !strings.Contains(known, "`"+strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, "MILLRACE_"), "_", "-"))+"`") {
				t.Errorf("%s: %s is not a setting", file, name)
			}
		}
	}
}
