"""The values that all layers share, the pure functions on them, and the ports to outside systems. It does no IO and reads no clock."""
