"""A lab machine that reboots only shuts down, because no firmware starts it again."""

import threading
from contextlib import contextmanager


@contextmanager
def firmware(lab, fault):
    """Boots machines that have shut themselves down, as a computer does on a reboot. Yields their names, in order."""
    booted, end = [], threading.Event()

    def run():
        while not end.wait(2):  # each look starts a runc for each machine
            for name, machine in lab.machines.items():
                if machine.status == "stopped":
                    fault.power_on(lab, machine)
                    booted.append(name)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield booted
    finally:
        end.set()
        thread.join()
