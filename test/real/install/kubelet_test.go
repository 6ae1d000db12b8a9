package install

import (
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// statefulSet has the fields that the stand-in for the kubelet uses.
type statefulSet struct {
	Spec struct {
		ServiceName string
		Replicas    int
		Template    struct {
			Spec struct {
				Containers []podContainer
				Volumes    []struct {
					Name      string
					Secret    secretSource
					Projected struct {
						Sources []struct{ Secret secretSource }
					}
				}
			}
		}
	}
}

// secretSource is a Secret in a volume. Only one of its names is set.
type secretSource struct {
	Name, SecretName string
	Optional         bool
	Items            []struct{ Key, Path string }
}

type podContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef        struct{ FieldPath string }
			ConfigMapKeyRef struct{ Name, Key string }
		}
	}
	EnvFrom []struct{ SecretRef struct{ Name string } }
	Ports   []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct{ Name, MountPath string }

	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct {
	HTTPGet struct{ Scheme, Port, Path string }
}

// kubelet stands in for the controller, kubelets and DNS of one StatefulSet. It runs each pod as a process, with
// the arguments, environment and volumes that the API server has. It only moves paths into a directory of the pod,
// and addresses to loopback.
type kubelet struct {
	t               *testing.T
	api             *apiServer
	namespace, name string
	secrets         map[string]map[string]string // files by name, of each Secret
	dir             string
	addresses       map[string]string // on loopback, by POD.SERVICE:PORT
}

// pod is a running node.
type pod struct {
	*server
	podContainer
	root  string
	ports map[string]string // addresses by name
	paths *strings.Replacer
}

func (k *kubelet) statefulSet() (set statefulSet) {
	k.t.Helper()
	must(k.t, k.api.call(http.MethodGet, "/apis/apps/v1/namespaces/"+k.namespace+"/statefulsets/"+k.name, nil, &set))
	return set
}

// behindService returns the address in a pod to which a port of the clients' Service leads.
func (k *kubelet) behindService(p *pod, port int) string {
	k.t.Helper()
	var service struct {
		Spec struct {
			Ports []struct {
				Port       int
				TargetPort string
			}
		}
	}
	must(k.t, k.api.call(http.MethodGet, "/api/v1/namespaces/"+k.namespace+"/services/"+k.name, nil, &service))
	for _, open := range service.Spec.Ports {
		if open.Port == port && p.ports[open.TargetPort] != "" {
			return p.ports[open.TargetPort]
		}
	}
	k.t.Fatalf("port %d leads to no port of the pod: %+v", port, service)
	return ""
}

// startPod starts a pod from the current template. It keeps the volumes that it has had.
func (k *kubelet) startPod(ordinal int) *pod {
	k.t.Helper()
	set := k.statefulSet()
	name := fmt.Sprint(k.name, "-", ordinal)
	p := &pod{podContainer: set.Spec.Template.Spec.Containers[0], root: k.dir + "/" + name, ports: map[string]string{}}
	var moves []string
	for _, port := range p.Ports {
		for i := range set.Spec.Replicas {
			address := fmt.Sprintf("%s-%d.%s:%d", k.name, i, set.Spec.ServiceName, port.ContainerPort)
			if k.addresses[address] == "" {
				k.addresses[address] = ports.Reserve(k.t)
			}
			moves = append(moves, address, k.addresses[address])
			if i == ordinal {
				p.ports[port.Name] = k.addresses[address]
				moves = append(moves, fmt.Sprint("0.0.0.0:", port.ContainerPort), k.addresses[address])
			}
		}
	}
	for _, mount := range p.VolumeMounts {
		k.mount(set, mount.Name, p.root+mount.MountPath)
		moves = append(moves, mount.MountPath+"/", p.root+mount.MountPath+"/")
	}
	p.paths = strings.NewReplacer(moves...)

	env := k.environment(name, p.podContainer)
	cmd := exec.Command(proc.Binary(k.t))
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	for _, arg := range p.Args {
		cmd.Args = append(cmd.Args, k.move(p, expand(arg, env)))
	}
	p.server = start(k.t, cmd)
	return p
}

// unmoved matches what would lead a node out of the test.
var unmoved = regexp.MustCompile(`=0\.0\.0\.0:|:[89]080\b|(^|=)/(etc|var)/`)

func (k *kubelet) move(p *pod, arg string) string {
	k.t.Helper()
	arg = p.paths.Replace(arg)
	if unmoved.MatchString(strings.ReplaceAll(arg, p.root, "ROOT")) {
		k.t.Fatalf("%s names no volume, pod or port of the StatefulSet", arg)
	}
	return arg
}

// mount writes the files of a volume that comes from a Secret.
func (k *kubelet) mount(set statefulSet, name, dir string) {
	k.t.Helper()
	for _, volume := range set.Spec.Template.Spec.Volumes {
		if volume.Name != name {
			continue
		}
		if volume.Secret.SecretName != "" {
			k.project(volume.Secret, dir)
		}
		for _, source := range volume.Projected.Sources {
			k.project(source.Secret, dir)
		}
	}
}

func (k *kubelet) project(source secretSource, dir string) {
	k.t.Helper()
	name := source.Name + source.SecretName
	files := k.secret(name)
	for _, item := range source.Items {
		if text := files[item.Key]; text != "" {
			write(k.t, dir+"/"+item.Path, text)
		} else if !source.Optional {
			k.t.Fatalf("the Secret %s lacks %s", name, item.Key)
		}
	}

	if len(source.Items) == 0 {
		for key, text := range files {
			write(k.t, dir+"/"+key, text)
		}
	}
}

func (k *kubelet) secret(name string) map[string]string {
	k.t.Helper()
	if k.secrets[name] == nil {
		k.t.Fatalf("there is no Secret %s", name)
	}
	return k.secrets[name]
}

func (k *kubelet) environment(pod string, c podContainer) map[string]string {
	k.t.Helper()
	env := map[string]string{}
	for _, from := range c.EnvFrom {
		maps.Copy(env, k.secret(from.SecretRef.Name))
	}
	for _, variable := range c.Env {
		env[variable.Name] = expand(variable.Value, env)
		if variable.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			env[variable.Name] = pod
		}
		if from := variable.ValueFrom.ConfigMapKeyRef; from.Name != "" {
			env[variable.Name] = k.api.configMap(k.namespace, from.Name)[from.Key]
		}
	}
	return env
}

var reference = regexp.MustCompile(`\$\(\w+\)`)

// expand replaces $(NAME) as Kubernetes does.
func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		if value, known := env[match[2:len(match)-1]]; known {
			return value
		}
		return match
	})
}

// awaitProbes waits until each probe of the pod has succeeded.
func (p *pod) awaitProbes(web *http.Client) {
	p.t.Helper()
	for _, probe := range []probe{p.StartupProbe, p.LivenessProbe, p.ReadinessProbe} {
		p.await(func() error {
			_, err := get(web, strings.ToLower(probe.HTTPGet.Scheme)+"://"+p.ports[probe.HTTPGet.Port]+probe.HTTPGet.Path)
			return err
		})
	}
}

// exec runs kgs as 'kubectl exec' would, where the default address is that of the pod's own node.
func (k *kubelet) exec(p *pod, args ...string) (string, error) {
	args = slices.Clone(args)
	for i, arg := range args {
		args[i] = k.move(p, arg)
	}
	if !slices.Contains(args, "--timeout") {
		args = append(args, "--timeout", patience.String())
	}

	cmd := exec.CommandContext(k.t.Context(), proc.Binary(k.t), args...)
	cmd.Env = append(slices.Clone(p.cmd.Env), "KGS_ADDR="+p.ports["http"])
	return output(cmd)
}
