"""The process behind one BMC of `sealab.bmc`: the emulator of sushy-tools, with a lab machine as its system.

The emulator's own fake system changes its state by a timer and tells others afterwards, so it could report Off for a machine that runs.
"""

import ssl
import sys
import threading
from pathlib import Path

from sushy_tools import error
from sushy_tools.emulator.main import app
from sushy_tools.emulator.resources.systems import fakedriver
from werkzeug.serving import make_server

from sealab import faults
from sealab.machines import Lab


class MachineDriver(fakedriver.FakeDriver):
    """Reads and switches the power of the real machine."""

    def __init__(self) -> None:
        super().__init__()
        self._lab, self._name, self._orders = app.config["SEALAB"]
        self._switching = threading.Lock()
        self._powering_off = False

    def get_power_state(self, identity: str) -> str:
        status = Lab.load(self._lab).machines[self._name].status
        if self._powering_off:
            return "PoweringOff"
        return "Off" if status in ("off", "stopped") else "On"

    def set_power_state(self, identity: str, state: str) -> None:
        with self._orders.open("a") as orders:
            orders.write(f"{state}\n")
        if state == "ForceOff":
            self._power_off()
        elif state in ("On", "ForceOn"):
            threading.Thread(target=self._power_on).start()  # a BMC does not wait for the boot
        else:
            raise error.BadRequest(f"The lab's BMC knows only On, ForceOn and ForceOff, not {state}")

    def _power_off(self) -> None:
        with self._switching:
            lab = Lab.load(self._lab)
            machine = lab.machines[self._name]
            status = machine.status
            self._powering_off = status != "off"
            try:
                if status == "paused":
                    faults.cut(lab, machine)  # it must be thawed to be killed, and nobody may hear from it in that moment
                faults.power_off(lab, machine)
            finally:
                self._powering_off = False

    def _power_on(self) -> None:
        with self._switching:
            lab = Lab.load(self._lab)
            machine = lab.machines[self._name]
            if machine.status in ("off", "stopped"):
                faults.power_on(lab, machine)


def main(lab_name: str, name: str, folder: Path, listener: int) -> None:
    """Serves the BMC of one machine on an inherited socket, until the process is killed."""
    lab = Lab.load(lab_name)
    system = {"uuid": lab.layout.product_uuid(name), "name": name, "power_state": "On", "nics": []}
    fakedriver.FakeDriver = MachineDriver  # the emulator has no setting for a driver of one's own
    app.configure(
        extra_config={
            "SEALAB": (lab_name, name, folder / "orders"),
            "SUSHY_EMULATOR_FAKE_DRIVER": True,
            "SUSHY_EMULATOR_FAKE_SYSTEMS": [system],
            "SUSHY_EMULATOR_STATE_DIR": str(folder / "state"),
            "SUSHY_EMULATOR_AUTH_FILE": str(folder / "users"),
        }
    )
    app.logger.info("serving the systems %s", app.systems.systems)  # creates the one driver before requests can race for it
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    server = make_server(lab.bridge_address, 0, app, threaded=True, ssl_context=tls, fd=listener)
    server.socket.do_handshake_on_connect = False  # or a client that freezes in its handshake would block all others
    server.serve_forever(poll_interval=3600)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]), int(sys.argv[4]))
