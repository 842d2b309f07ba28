# Sets the environment of a job: systemd gives it another PATH, and the host may have another language.
export PATH LC_ALL=C
