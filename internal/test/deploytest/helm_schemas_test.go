package deploytest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The modules whose schemas kubeconform gets. Kubernetes is the oldest that Chart.yaml allows.
const (
	kubernetesModule = "k8s.io/kubernetes@v1.27.16"
	operatorModule   = "github.com/prometheus-operator/prometheus-operator@v0.93.0"
)

// jsonSchema is a JSON Schema, or a part of one.
type jsonSchema = map[string]any

// kubeconform checks manifests against local schemas only. A kind without a schema is an error.
func kubeconform(t *testing.T, text string) (string, error) {
	t.Helper()
	return runProgram(t, text, "kubeconform", "-strict", "-summary", "-schema-location", filepath.Join(schemaDir(t), "{{.ResourceKind}}{{.KindSuffix}}.json"))
}

var schemaMu sync.Mutex // held while the cache is filled

// schemaDir returns the cached schemas, and derives them on the first use on this machine.
func schemaDir(t *testing.T) string {
	t.Helper()
	schemaMu.Lock()
	defer schemaMu.Unlock()
	cache, err := os.UserCacheDir()
	must(t, err)
	dir := filepath.Join(cache, "lockstep-test", "schemas-"+path.Base(kubernetesModule)+"-"+path.Base(operatorModule))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	must(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	must(t, err)
	defer os.RemoveAll(partial)
	for name, s := range upstreamSchemas(t) {
		text, err := json.Marshal(s)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(partial, name+".json"), text, 0o644))
	}
	if err := os.Rename(partial, dir); !os.IsExist(err) { // another process may have been faster
		must(t, err)
	}
	return dir
}

// upstreamSchemas returns strict schemas by the names that kubeconform looks for.
func upstreamSchemas(t *testing.T) map[string]jsonSchema {
	t.Helper()
	var swagger struct{ Definitions map[string]jsonSchema }
	must(t, json.Unmarshal([]byte(readFile(t, downloadModule(t, kubernetesModule)+"/api/openapi-spec/swagger.json")), &swagger))
	// Swagger 2 has no unions, and calls these two strings.
	swagger.Definitions["io.k8s.apimachinery.pkg.util.intstr.IntOrString"] = jsonSchema{"type": []string{"string", "integer"}}
	swagger.Definitions["io.k8s.apimachinery.pkg.api.resource.Quantity"] = jsonSchema{"type": []string{"string", "number"}}
	out := map[string]jsonSchema{}
	for name, definition := range map[string]string{
		"configmap-v1": "core.v1.ConfigMap", "service-v1": "core.v1.Service", "serviceaccount-v1": "core.v1.ServiceAccount",
		"statefulset-apps-v1": "apps.v1.StatefulSet", "poddisruptionbudget-policy-v1": "policy.v1.PodDisruptionBudget",
	} {
		out[name] = strict(swagger.Definitions["io.k8s.api."+definition], swagger.Definitions)
	}
	operator := downloadModule(t, operatorModule)
	for _, kind := range []string{"servicemonitor", "prometheusrule"} {
		var crd struct {
			Spec struct {
				Versions []struct {
					Name   string
					Schema struct{ OpenAPIV3Schema jsonSchema }
				}
			}
		}
		must(t, json.Unmarshal([]byte(readFile(t, operator+"/jsonnet/prometheus-operator/"+kind+"s-crd.json")), &crd))
		for _, v := range crd.Spec.Versions {
			v.Schema.OpenAPIV3Schema["properties"].(jsonSchema)["metadata"] = swagger.Definitions["io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"]
			out[kind+"-monitoring-"+v.Name] = strict(v.Schema.OpenAPIV3Schema, swagger.Definitions)
		}
	}
	return out
}

// strict returns a copy with references resolved and without descriptions, in which objects reject unknown fields.
func strict(s jsonSchema, definitions map[string]jsonSchema) jsonSchema {
	if ref, ok := s["$ref"].(string); ok {
		return strict(definitions[strings.TrimPrefix(ref, "#/definitions/")], definitions)
	}
	out := jsonSchema{}
	for key, value := range s {
		switch inner, isSchema := value.(jsonSchema); {
		case key == "properties":
			properties := jsonSchema{}
			for name, p := range inner {
				properties[name] = strict(p.(jsonSchema), definitions)
			}
			out[key], out["additionalProperties"] = properties, false
		case isSchema:
			out[key] = strict(inner, definitions)
		case key != "description":
			out[key] = value
		}
	}
	return out
}

// downloadModule returns the directory of a module, which is deleted when the test ends.
func downloadModule(t *testing.T, module string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", "-modcacherw", module)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "GOMODCACHE="+cmd.Dir)
	out, err := cmd.Output()
	if err != nil {
		t.Logf("download %s: %v\n%s", module, err, out)
		kafkatest.CannotRun(t, "Go could not fetch the schemas of Kubernetes; run the tests again with a network")
	}
	var m struct{ Dir string }
	must(t, json.Unmarshal(out, &m))
	return m.Dir
}
