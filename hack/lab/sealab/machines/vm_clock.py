"""Slows the timers of an emulated machine, so that its processor is fast enough for a control plane.

Emulation is about fifteen times slower than the computer. At that speed, probes and polls alone fill both processors, and the controller
manager loses its lease. The kernel is therefore told that its cycle counter runs at 8 GHz: on a computer with 2 GHz, each timeout and each
period lasts four times as long. Kubernetes needs no setting for that.
"""

from pathlib import Path

BOOT_OPTIONS = "tsc_early_khz=8000000 highres=off nohz=off"
"""Timers fire only with the kernel's tick. Otherwise each of Go's short sleeps costs a task switch, which empties qemu's caches."""

_FOLLOW_RTC = """import pathlib, time
while True:
    real = int(pathlib.Path("/sys/class/rtc/rtc0/since_epoch").read_text())
    if real > time.time():
        time.clock_settime(time.CLOCK_REALTIME, real)
    time.sleep(0.7)
"""

_UNIT = """[Unit]
Description=Keep the date although the timers are slow
[Service]
ExecStart=/usr/bin/python3 /usr/local/lib/lab-clock.py
Nice=-20
"""


def keep_date(root: Path) -> None:
    """Installs a service that moves the date forward to that of the hardware clock, because certificates and tokens depend on it."""
    units = root / "etc/systemd/system"
    (root / "usr/local/lib/lab-clock.py").write_text(_FOLLOW_RTC)
    (units / "lab-clock.service").write_text(_UNIT)
    (units / "multi-user.target.wants/lab-clock.service").symlink_to("../lab-clock.service")
