"""Rendering on a host whose sudo needs a terminal."""

from sshkit.machine import OURS, machine


async def test_the_error_of_a_rendering_arrives_through_a_terminal(tmp_path):
    with machine(tmp_path) as host:
        port = host.port()
        port._connection._terminal = True  # as after sudo's refusal with requiretty
        result = await port.render([], [], "echo printed; echo 'Error: a password is required' >&2; exit 1", OURS.cluster_id)
        await host.close()
    assert (result.rc, result.output.strip(), result.log.strip()) == (1, "printed", "Error: a password is required")
