"""Dead hosts and their power: whose BMC is proven, when a host is repaired, what people may ask for, and what they are told."""
