"""The judge of remedies. `offers` reads the ways out of a stop, `terminal` types their commands, and `judge` follows each in a fork."""
