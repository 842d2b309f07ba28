"""The topics of the end-to-end tests. `make e2e GROUP=name` runs one of them. As a program, it prints their names."""

GROUPS = {
    "creation": "creation cli other_port sudo_password absent_master absent_worker floor",
    "images": "built_in_images",
    "mistakes": "mistakes bad_cluster bad_hosts changed_host_key crashing_pods full_disk",
    "crashes": "killed_operator two_operators lost_in_its_join reboots",
    "edits": "edits drift operating_system reset pivot",
    "scaling": "scaling scaling_drain scaling_killed replacing_a_master replacing_killed",
    "network": "control_plane_address distribution ipvs_worker lab_images_lvscare",
    "addresses": "moves dual_stack",
    "hosts": "mixed_hosts arm64_worker",
    "recovery": "backup restore lost_control_plane",
    "keys": "encryption_key replaced_authorities",
    "installation": "helm release release_upgrade live_page",
    "gitops": "argocd argocd_offline argocd_pack",
    "unnoticed": "unnoticed_upgrade",
    "upgrades": "upgrade lab_images_upgrade",
    "adoption": "adoption",
    "conversion": "conversion",
    "old-versions": "old_versions",
    "renewal": "certificate_renewal",
}


def files(group):
    """Returns the file names of a group's tests."""
    return [f"test_{name}.py" for name in GROUPS[group].split()]


if __name__ == "__main__":
    print(*GROUPS)  # noqa: T201 - make reads it
