// Command flannel stands in for Flannel's CNI plugin, whose module not every proxy has. Like the original, it turns
// flanneld's subnet.env into a configuration for the plugins bridge and host-local, and keeps that for the deletion.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/containernetworking/cni/pkg/skel"
	"github.com/containernetworking/cni/pkg/version"
)

const (
	subnetFile = "/run/flannel/subnet.env"
	dataDir    = "/var/lib/cni/flannel"
)

func main() {
	nothing := func(*skel.CmdArgs) error { return nil }
	skel.PluginMainFuncs(skel.CNIFuncs{Add: add, Del: del, Check: nothing}, version.All, "stand-in for Flannel's plugin")
}

func add(args *skel.CmdArgs) error {
	config, err := bridgeConfig(args.StdinData)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dataDir, args.ContainerID), config, 0o600); err != nil {
		return err
	}
	result, err := invoke.DelegateAdd(context.Background(), "bridge", config, nil)
	if err != nil {
		return err
	}
	return result.Print()
}

func del(args *skel.CmdArgs) error {
	kept := filepath.Join(dataDir, args.ContainerID)
	config, err := os.ReadFile(kept)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := invoke.DelegateDel(context.Background(), "bridge", config, nil); err != nil {
		return err
	}
	return os.Remove(kept)
}

func bridgeConfig(given []byte) ([]byte, error) {
	var own struct {
		Name, CNIVersion string
		Delegate         map[string]any
	}
	if err := json.Unmarshal(given, &own); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(subnetFile)
	if err != nil {
		return nil, err
	}
	env := map[string]string{}
	for _, line := range strings.Fields(string(text)) {
		name, value, _ := strings.Cut(line, "=")
		env[name] = value
	}
	_, subnet, subnetErr := net.ParseCIDR(env["FLANNEL_SUBNET"])
	mtu, mtuErr := strconv.Atoi(env["FLANNEL_MTU"])
	if err := errors.Join(subnetErr, mtuErr); err != nil {
		return nil, fmt.Errorf("reading %s: %w", subnetFile, err)
	}
	ranges := [][]map[string]string{{{"subnet": subnet.String()}}}
	routes := []map[string]string{{"dst": env["FLANNEL_NETWORK"]}}
	if second := env["FLANNEL_IPV6_SUBNET"]; second != "" {
		_, subnet, err := net.ParseCIDR(second)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", subnetFile, err)
		}
		ranges = append(ranges, []map[string]string{{"subnet": subnet.String()}})
		routes = append(routes, map[string]string{"dst": env["FLANNEL_IPV6_NETWORK"]})
	}
	config := map[string]any{
		"name": own.Name, "cniVersion": own.CNIVersion, "type": "bridge",
		"mtu": mtu, "isGateway": true, "ipMasq": env["FLANNEL_IPMASQ"] != "true",
		"ipam": map[string]any{"type": "host-local", "ranges": ranges, "routes": routes},
	}
	maps.Copy(config, own.Delegate)
	return json.Marshal(config)
}
