"""The BMCs that switch hosts on and off, over Redfish."""
