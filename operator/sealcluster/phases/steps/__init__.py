"""Effects that several phases share."""
