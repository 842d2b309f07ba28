# Whether packets pass while the agent of a host does not run.
failOpen: true
