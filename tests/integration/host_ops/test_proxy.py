"""Jobs reach the cluster directly on a host with a proxy, if the image has listed the cluster's names."""

from dataclasses import replace

from labkit.recipes import recipe_files
from sshkit.ops import done

SNIPPET = recipe_files("kubernetes")["etc/no-proxy.sh"]


async def test_the_names_of_the_cluster_are_added_to_no_proxy(m1):
    env = {"HTTPS_PROXY": "http://127.0.0.1:9", "NO_PROXY": ".example.org"}
    script = replace(m1.shell('echo "direct: $NO_PROXY."'), env=env)
    assert "direct: .example.org." in (await done(m1, script)).log
    file = m1.file("/etc/profile.d/zz-kubernetes-no-proxy.sh")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(SNIPPET.read_text().replace("@CLUSTER@", "sealos.hub,10.96.0.0/22"))
    assert "direct: .example.org,sealos.hub,10.96.0.0/22." in (await done(m1, script)).log
